apiVersion: promenade/v1
kind: Role
name: worker-07
os: {root: {lv: /dev/mapper/ubuntu--vg-ubuntu--lv}}
