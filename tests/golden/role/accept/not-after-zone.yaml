apiVersion: promenade/v1
kind: Role
name: worker-07
notAfter: 2027-01-01T00:00:00+01:00
