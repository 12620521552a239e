# The reference cloud: a highly available control plane, compute nodes, Ceph, an external VLAN, a project and backups.
# Label the nodes, create the Secrets and replace the marked values. See docs/tutorials/deploy-a-cloud.md.
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackControlPlane
metadata:
  name: cloud
spec:
  release: '2026.1'
  availability: HA
  nodeSelector: { node-restriction.kubernetes.io/openstack: control }
  networkPolicy:
    # Replace with the address range of your nodes. Also add the addresses of your CNI plugin's tunnel interfaces, if any.
    nodeCIDRs: [192.0.2.0/24]
  endpoints:
    public:
      # Replace with your domain and your Gateway.
      domains: [cloud.example.org]
      gateway: { name: public, namespace: gateways }
  ceph:
    # Replace with the FSID and the monitors of your Ceph cluster.
    fsid: 11111111-2222-4333-8444-555555555555
    monitors: [192.0.2.1, 192.0.2.2, 192.0.2.3]
  nodeGroups:
    # Replace eth1 with the interface on the trunk port, and eth2 with the interface on the tunnel network.
    - name: gateways
      selector: { matchLabels: { node-restriction.kubernetes.io/openstack: control } }
      roles: [gateway]
      tunnelInterface: eth2
      networkMappings:
        - { providerNetwork: physnet1, bridge: br-ex, interface: eth1 }
    - name: default
      tunnelInterface: eth2
  housekeeping: { schedule: '0 3 * * *', retention: 720h }
  ovnNetwork: {}
  neutron:
    # Replace with a DNS server that instances can reach.
    dnsServers: [192.0.2.53]
  glance: { rbd: {} }
  cinder: { backup: {} }
  nova: { virtType: kvm, rbd: {} }
  barbican: {}
  heat: {}
  horizon: {}
---
# This schedule also creates the backup that each upgrade waits for.
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackBackupSchedule
metadata:
  name: nightly
spec:
  schedule: 0 2 * * *
  keep: 7
  controlPlaneRef: cloud
  publicKeySecretName: backup-public-key
  storage:
    s3:
      # Replace with your S3 server and your bucket.
      endpoint: https://s3.example.org
      bucket: backups
      prefix: cloud
      secretName: backup-s3
---
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackInventory
metadata:
  name: site
spec:
  controlPlaneRef: cloud
  flavors:
    - { name: tiny, vcpus: 1, memorySize: 512Mi, diskSize: 1Gi }
    - { name: small, vcpus: 1, memorySize: 2Gi, diskSize: 20Gi }
  images:
    # CirrOS is only for tests. Add your own images in the raw format, which Ceph can clone.
    - name: cirros
      sourceURL: https://download.cirros-cloud.net/0.6.3/cirros-0.6.3-x86_64-disk.img
      checksum: sha256:7d6355852aeb6dbcd191bcda7cd74f1536cfe5cbf8a10495a7283a8396e4b75b
      diskFormat: qcow2
  networks:
    # Replace with your VLAN, its addresses and its router. The pool provides the floating IPs.
    - name: public
      providerNetwork: physnet1
      vlanID: 100
      routerExternal: true
      subnets:
        - name: public
          cidr: 198.51.100.0/24
          gateway: 198.51.100.1
          dhcp: false
          allocationPools: [{ start: 198.51.100.100, end: 198.51.100.250 }]
  projects:
    - name: demo
      quotas: { instances: 20, vcpus: 40, memorySize: 80Gi, floatingIPs: 5 }
  accounts:
    - { name: demo, project: demo, roles: [member], interface: public }
