# Pods look for a Service as mariadb.a.svc, and their resolver tries that first with the ends that Kubernetes gives it. With
# .svc.cluster.local it is the Pod `mariadb` of a Service `a` in a namespace `svc`: whoever had that namespace would be sent
# the passwords of every cloud, and much else that is meant for others. docs/installation/namespace-scoped.md says why it is this name alone.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: openstack-operator-namespaces
  labels:
    app.kubernetes.io/part-of: openstack-operator
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: ['']
        apiVersions: ['*']
        operations: [CREATE]
        resources: [namespaces]
  validations:
    - expression: "object.metadata.?name.orValue('') != 'svc'"
      message: >-
        a namespace called svc is sent what Pods of all others send to their own Services, passwords among it: choose another
        name
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: openstack-operator-namespaces
  labels:
    app.kubernetes.io/part-of: openstack-operator
spec:
  policyName: openstack-operator-namespaces
  validationActions: [Deny]
