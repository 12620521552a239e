apiVersion: openstack.k8s.io/v1alpha1
kind: Heat
metadata:
  name: heat
spec:
  mariadbRef: mariadb
  memcachedRef: memcached
  keystoneRef: keystone
  rabbitmqRef: rabbitmq
