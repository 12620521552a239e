# What may run in clouds: images, or what they begin with, each with its registry (docker.io too), separated by commas.
# It is for an admission policy and for the operator, which reads it when it starts. After a change:
# `kubectl apply -k config/ && kubectl -n openstack-operator rollout restart deployment/openstack-operator`.
# docs/secure/restrict-images.md tells more.
apiVersion: v1
kind: ConfigMap
metadata:
  name: allowed-images
  namespace: openstack-operator
data:
  images: quay.io/openstack.kolla
