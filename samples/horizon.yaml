apiVersion: openstack.k8s.io/v1alpha1
kind: Horizon
metadata:
  name: horizon
spec:
  keystoneRef: keystone
