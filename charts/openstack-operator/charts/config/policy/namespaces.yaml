# Prevents the creation of a namespace named `svc`, which could be used to intercept traffic.
# Pods connect to Services by names such as mariadb.a.svc. The DNS resolver first appends the search domain
# svc.cluster.local, and the resulting name matches the Pod `mariadb` of a Service `a` in the namespace `svc`. The owner
# of that namespace could therefore receive the passwords of every control plane.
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
        metadata.name must not be svc, because that namespace could intercept traffic, including passwords, that Pods send to
        Services in other namespaces. Choose a different name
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
