# A large cloud or a rollout can request more than the two CPUs of a small host. This policy lowers the requests of new Pods.
# A request is also a CPU weight, so the servers that all others wait for get more.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: { name: small-requests }
spec:
  matchConstraints:
    resourceRules: [{ apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods] }]
    namespaceSelector:
      matchExpressions: [{ key: kubernetes.io/metadata.name, operator: NotIn, values: [openstack-operator] }]
  reinvocationPolicy: Never
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: >
          Object{spec: Object.spec{
            containers: object.spec.containers.map(c, Object.spec.containers{
              name: c.name, resources: Object.spec.containers.resources{requests: {
                'cpu': c.name in ['keystone', 'mariadb', 'neutron', 'rabbitmq'] ? '50m' : '10m'}}}),
            initContainers: object.spec.?initContainers.orValue([]).map(c, Object.spec.initContainers{
              name: c.name, resources: Object.spec.initContainers.resources{requests: {'cpu': '10m'}}})}}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: { name: small-requests }
spec: { policyName: small-requests }
