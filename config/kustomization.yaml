# Installs the operator (two replicas), its RBAC permissions and its admission policies. Create the namespace and the
# CRDs first:
#   kubectl apply -f config/namespace.yaml
#   kubectl apply --server-side -k crds/
#   kubectl apply -k config/
# The namespace and the CRDs are not included here, so that `kubectl delete -k config/` does not delete any control
# plane.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - rbac/generated.yaml
  - rbac/planner.yaml
  - rbac/viewer.yaml
  - admission/deletion.yaml
  - admission/images.yaml
  - admission/secrets.yaml
  - policy/account.yaml
  - policy/namespaces.yaml
  - policy/status.yaml
  - operator
configurations:
  - names.yaml
replacements:
  # Copies the list of allowed images from the operator's ConfigMap into the admission policy.
  - source:
      kind: ConfigMap
      name: allowed-images
      fieldPath: data.images
    targets:
      - select:
          kind: ValidatingAdmissionPolicy
          name: allowed-images.openstack.k8s.io
        fieldPaths:
          - spec.variables.[name=list].expression
        options:
          delimiter: "'"
          index: 1
