machines:
  - {name: cp-01, match: {mac: "52:54:00:70:72:01"}}
