# Allows only the operator to update the status of openstack.k8s.io resources, because the status records completed
# work.
# A Role that grants `resources: ['*']` in this API group also grants access to the status subresources. This policy
# restricts users who have that permission in a namespace but not cluster-wide. It exempts a namespace-scoped operator,
# which it identifies by a ServiceAccount in that namespace with openstack-operator in its name. Users can still clear a
# status, and the operator then reconstructs it.
# With a namespace-scoped installation, apply this policy separately:
#   kubectl apply -f config/policy/status.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: openstack-operator-status
  labels:
    app.kubernetes.io/part-of: openstack-operator
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [openstack.k8s.io]
        apiVersions: ['*']
        operations: [UPDATE]
        resources: ['*/status']
  matchConditions:
    - name: is-not-operator
      expression: >-
        !request.userInfo.username.matches('^system:serviceaccount:' + request.namespace + ':[^:]*openstack-operator[^:]*$')
        && !authorizer.group('openstack.k8s.io').resource('keystones').subresource('status').check('update').allowed()
  validations:
    # The second value is the default that the API server sets on an empty status.
    - expression: "object.?status.orValue({}) == {} || object.?status.orValue({}) == {'observedGeneration': -1}"
      messageExpression: >-
        request.resource.resource + ' ' + request.namespace + '/' + request.name + ': status must be updated only by the
        operator. To reset the status, remove it, and the operator reconstructs it'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: openstack-operator-status
  labels:
    app.kubernetes.io/part-of: openstack-operator
spec:
  policyName: openstack-operator-status
  validationActions: [Deny]
