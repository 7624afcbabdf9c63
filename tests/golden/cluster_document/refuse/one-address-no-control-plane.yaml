# no schema: it does not have this rule
version: "1.34.2"
endpoint: https://api.lab.internal:6443
resolveEndpoint: true
machines:
- {name: cp1, match: {serial: "4711"}}
