# no schema: two machines of the list are compared
machines:
  - {name: a, match: {mac: "52:54:00:00:00:0a"}}
  - {name: b, match: {mac: "52:54:00:00:00:0A"}}
