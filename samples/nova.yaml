apiVersion: openstack.k8s.io/v1alpha1
kind: Nova
metadata:
  name: nova
spec:
  mariadbRef: mariadb
  memcachedRef: memcached
  keystoneRef: keystone
  rabbitmqRef: rabbitmq
  placementRef: placement
  glanceRef: glance
  neutronRef: neutron
  # The fake driver runs no virtual machines, so this sample does not require a hypervisor.
  virtType: fake
  # The URL at which your proxy or load balancer serves the Service nova-novncproxy. Remove it to disable VNC consoles.
  consoleEndpoint: https://novnc.cloud.example.org
