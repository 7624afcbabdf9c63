# no schema: it does not have these rules
version: "1.34.2"
resolveEndpoint: true
machines:
- {name: cp1, role: control-plane, advertiseAddress: 10.0.0.11, match: {serial: "4711"}}
- {name: cp2, role: control-plane, match: {serial: "4712"}}
