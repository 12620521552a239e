# A highly available control plane that tolerates the loss of one node. It requires three nodes.
# MariaDB, RabbitMQ, the OVN databases and Keystone run three replicas. Memcached, Placement, Neutron and Nova run
# two, and Glance runs one. Nova uses the fake driver, which runs no virtual machines.
# To try it in the sandbox, run:
#   npm start -- --nodes 3 --file samples/controlplane-ha.yaml
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackControlPlane
metadata:
  name: ha
spec:
  release: '2026.1'
  availability: HA
  ovnNetwork: {}
  nova:
    virtType: fake
