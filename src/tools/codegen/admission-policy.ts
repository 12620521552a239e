/** Returns a ValidatingAdmissionPolicy with `spec`, and the binding that enforces it. `binding` adds to its spec. */
export function buildAdmissionPolicy(name: string, spec: object, binding: object = {}): readonly object[] {
  const apiVersion = 'admissionregistration.k8s.io/v1';
  return [
    { apiVersion, kind: 'ValidatingAdmissionPolicy', metadata: { name }, spec },
    {
      apiVersion,
      kind: 'ValidatingAdmissionPolicyBinding',
      metadata: { name },
      spec: { policyName: name, ...binding, validationActions: ['Deny'] },
    },
  ];
}
