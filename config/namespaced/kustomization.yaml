# One operator for one namespace, in which it runs itself: a Role there, and no right anywhere else. For another namespace
# write another `namespace:` here, or in a kustomization of your own that has this folder among its `resources`. Each has
# an operator of its own; none knows of the others. docs/installation/namespace-scoped.md says what it goes without.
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
