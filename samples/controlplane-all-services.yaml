# A control plane with every service. Cinder and Manila need an existing Ceph cluster: replace the FSID and the monitors,
# and create the key Secrets as described in docs/configure/ceph.md. To try it in the sandbox, run:
#   npm start -- --file samples/controlplane-all-services.yaml --file samples/sandbox/ceph-keys.yaml
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackControlPlane
metadata:
  name: cloud
spec:
  release: '2026.1'
  ceph:
    fsid: 11111111-2222-4333-8444-555555555555
    monitors: [192.0.2.1, 192.0.2.2, 192.0.2.3]
  ovnNetwork: {}
  nova:
    # The fake driver runs no virtual machines.
    virtType: fake
  barbican: {}
  cinder: {}
  designate: {}
  heat: {}
  manila: {}
  octavia: {}
  horizon: {}
