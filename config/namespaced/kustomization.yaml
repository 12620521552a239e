# Installs an operator that manages only the namespace in which it runs. It has a Role in that namespace and no other
# permissions. To use a different namespace, change `namespace` below, or set it in your own kustomization that lists
# this directory in `resources`. Each namespace needs a separate operator.
# For the limitations, see docs/installation/namespace-scoped.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: cloud
resources:
  - ../operator
  - generated.yaml
patches:
  - target:
      kind: Deployment
      name: openstack-operator
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --namespace=$(NAMESPACE)
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value:
          name: NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
