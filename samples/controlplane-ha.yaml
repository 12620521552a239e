# A cloud of which any one node may be lost: three of each server that holds data and of Keystone, two of each other API.
# It wants three nodes (`npm start -- --nodes 3 --file samples/controlplane-ha.yaml`). Glance has one volume, and so one Pod;
# Memcached is one, for what it loses is asked again. Its computes only pretend.
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackControlPlane
metadata:
  name: ha
spec:
  availability: HA
  ovnNetwork: {}
  nova:
    virtType: fake
