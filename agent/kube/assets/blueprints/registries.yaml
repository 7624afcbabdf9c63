# Workers read the registry passwords from this Secret, with kubelet's certificate.
apiVersion: v1
kind: Secret
metadata: {name: promenade-registries, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: promenade-registries, namespace: kube-system}
rules:
- {apiGroups: [""], resources: [secrets], resourceNames: [promenade-registries], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: promenade-registries, namespace: kube-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: promenade-registries}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}
