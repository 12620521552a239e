# Manila needs an existing CephFS file system, and the key of a Ceph user in the Secret ceph-manila. See
# docs/configure/manila.md.
apiVersion: openstack.k8s.io/v1alpha1
kind: Manila
metadata:
  name: manila
spec:
  mariadbRef: mariadb
  memcachedRef: memcached
  keystoneRef: keystone
  rabbitmqRef: rabbitmq
  ceph:
    fsid: 11111111-2222-4333-8444-555555555555
    monitors: [192.0.2.1, 192.0.2.2, 192.0.2.3]
