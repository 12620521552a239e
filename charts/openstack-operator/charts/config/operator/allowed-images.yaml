# Comma-separated list of the images and image prefixes that control planes can use. Include the registry in each entry,
# even docker.io. The admission policy and the operator both enforce this list.
# The operator reads the list at startup. After you change it, run:
#   kubectl apply -k config/
#   kubectl -n openstack-operator rollout restart deployment/openstack-operator
# For details, see docs/secure/restrict-images.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: allowed-images
  namespace: openstack-operator
data:
  images: quay.io/openstack.kolla
