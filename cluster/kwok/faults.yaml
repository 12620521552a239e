# Copies fault annotations from a namespace to its new Pods, so that tests can inject faults without editing Pod templates:
#
#   sim/ready-delay: 5s               every new Pod of the namespace
#   db-sync.sim/fail: "true"          new Pods whose label app.kubernetes.io/component is db-sync
#   keystone-db-sync.sim/fail: "true" the same, if the label app.kubernetes.io/instance is also keystone
#
# The most specific annotation applies, unless the Pod template sets the same one. stages.yaml documents the sim/* annotations.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: sim-faults}
spec:
  failurePolicy: Fail
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  variables:
  - name: labels
    expression: object.metadata.?labels.orValue({})
  - name: podAnnotations
    expression: object.metadata.?annotations.orValue({})
  - name: namespaceAnnotations
    expression: namespaceObject.metadata.?annotations.orValue({})
  - name: component
    expression: variables.labels[?"app.kubernetes.io/component"].orValue("")
  - name: instance
    expression: variables.labels[?"app.kubernetes.io/instance"].orValue("")
  - name: prefixes
    expression: '["sim/", variables.component + ".sim/", variables.instance + "-" + variables.component + ".sim/"]'
  # One list of annotation keys for each prefix. Kubernetes 1.34 has no function that joins a list of lists.
  - name: keys
    expression: variables.prefixes.map(p, variables.namespaceAnnotations.filter(k, k.startsWith(p)))
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        (has(object.metadata.annotations) ? [] : [JSONPatch{op: "add", path: "/metadata/annotations", value: {}}]) +
        (variables.keys[0] + variables.keys[1] + variables.keys[2])
          .filter(k, !(("sim/" + k.split("/")[1]) in variables.podAnnotations))
          .map(k, JSONPatch{op: "add", path: "/metadata/annotations/sim~1" + k.split("/")[1], value: variables.namespaceAnnotations[k]})
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: sim-faults}
spec: {policyName: sim-faults}
