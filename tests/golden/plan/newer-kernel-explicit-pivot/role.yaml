apiVersion: promenade/v1
kind: Role
name: worker-07
os: {root: {label: root}, pivot: switch-root}
