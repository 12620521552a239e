# Configures Kustomize to update policyName in the bindings when it renames an admission policy. Kustomize 5.4 does not
# do this by default, so a namePrefix would disable the policies.
nameReference:
  - kind: ValidatingAdmissionPolicy
    group: admissionregistration.k8s.io
    fieldSpecs:
      - kind: ValidatingAdmissionPolicyBinding
        group: admissionregistration.k8s.io
        path: spec/policyName
