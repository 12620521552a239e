# Cinder needs an existing Ceph cluster, and the keys of two Ceph users in the Secrets ceph-cinder and
# ceph-cinder-backup. See docs/configure/ceph.md.
apiVersion: openstack.k8s.io/v1alpha1
kind: Cinder
metadata:
  name: cinder
spec:
  mariadbRef: mariadb
  memcachedRef: memcached
  keystoneRef: keystone
  rabbitmqRef: rabbitmq
  ceph:
    fsid: 11111111-2222-4333-8444-555555555555
    monitors: [192.0.2.1, 192.0.2.2, 192.0.2.3]
  backup: {}
