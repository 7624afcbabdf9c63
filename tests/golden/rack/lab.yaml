machines:
  - {name: by-uuid, match: {uuid: 4c4c4544-0042-3510-8052-000000000001}}
  - {name: by-mac, match: {mac: "52:54:00:00:00:02"}}
  - {name: by-serial, match: {serial: S3}}
  - {name: demo-node, match: {uuid: 4c4c4544-0050-524f-4d45-4e4144450001}}
