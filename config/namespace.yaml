# The operator's namespace. It also contains the key that the operator uses to sign the objects that it creates.
# `kubectl delete -k config/` does not delete this namespace. If the key is lost, you must manually adopt any data that
# was kept by `deletionPolicy: Retain`.
apiVersion: v1
kind: Namespace
metadata:
  name: openstack-operator
  labels:
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
