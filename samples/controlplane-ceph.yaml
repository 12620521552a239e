# A control plane that stores images, volumes and backups in an existing Ceph cluster. Replace the FSID and the monitors,
# and create the key Secrets as described in docs/configure/ceph.md. To try it in the sandbox, run:
#   npm start -- --file samples/controlplane-ceph.yaml --file samples/sandbox/ceph-keys.yaml
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackControlPlane
metadata:
  name: cloud
spec:
  release: '2026.1'
  ceph:
    fsid: 11111111-2222-4333-8444-555555555555
    monitors: [192.0.2.1, 192.0.2.2, 192.0.2.3]
  glance:
    replicas: 2
    rbd: {}
  cinder:
    backup: {}
  ovnNetwork: {}
  nova:
    # The fake driver runs no virtual machines. With real compute nodes, replace this line with `rbd: {}`.
    virtType: fake
