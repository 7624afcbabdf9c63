# A node may delete its Node, as cluster.leave does; NodeRestriction keeps it from those of others.
# It could then register again without the taints and labels that it may not remove (as in
# CVE-2025-5187). So the policy, which comes first, refuses that to a Node that has any.
$if: admissionPolicy
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: promenade-leave
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [nodes]}
  matchConditions:
  - {name: by-a-node, expression: "'system:nodes' in request.userInfo.groups"}
  validations:
  - expression: >-
      oldObject.spec.?taints.orValue([]).all(t, t.key.startsWith('node.kubernetes.io/')) &&
      oldObject.metadata.?labels.orValue({}).all(l, !l.matches('node-(role|restriction)[.]kubernetes[.]io/'))
    message: only an administrator deletes a Node that has taints or a role
    reason: Forbidden
---
$if: admissionPolicy
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: promenade-leave
spec:
  policyName: promenade-leave
  validationActions: [Deny]
---
$if: admissionPolicy
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: promenade-leave
rules:
- {apiGroups: [""], resources: [nodes], verbs: [delete]}
---
$if: admissionPolicy
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: promenade-leave
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: promenade-leave}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}
