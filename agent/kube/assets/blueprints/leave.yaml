# A node may delete its Node, as cluster.leave does. It could then register again without the taints and
# labels that it may not remove (as in CVE-2025-5187), or with the pods' subnet of another node. So the
# policy, which comes first, refuses both.
$if: admissionPolicy
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: promenade-leave
spec:
  matchConstraints:
    resourceRules:
    - {apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE, DELETE], resources: [nodes]}
  matchConditions:
  - {name: by-a-node, expression: "'system:nodes' in request.userInfo.groups"}
  validations:
  - expression: >-
      object != null || request.userInfo.username == 'system:node:' + oldObject.metadata.name &&
      oldObject.spec.?taints.orValue([]).all(t, t.key.startsWith('node.kubernetes.io/')) &&
      oldObject.metadata.?labels.orValue({}).all(l, !l.matches('node-(role|restriction)[.]kubernetes[.]io/'))
    message: only an administrator deletes a Node that has taints or a role
    reason: Forbidden
  - expression: >-
      object == null || !has(object.spec.podCIDRs) || oldObject != null && has(oldObject.spec.podCIDRs)
    message: a node does not choose the subnet of its pods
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
