# The operator without its RBAC permissions. The cluster-wide and namespace-scoped installations both include this base.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - allowed-images.yaml
  - deployment.yaml
  - network.yaml
