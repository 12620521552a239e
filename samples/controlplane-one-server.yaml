# A cloud with instances and volumes on one server. See docs/tutorials/one-server.md.
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackControlPlane
metadata:
  name: cloud
spec:
  ovnNetwork: {}
  horizon: {}
  # With these requests, the cloud fits two CPUs.
  keystone: { resources: { requests: { cpu: 50m } } }
  mariadb: { resources: { requests: { cpu: 100m } } }
  nova:
    virtType: kvm
  cinder:
    backends:
      - { name: local, storage: { size: 100Gi } }
  nodeGroups:
    - name: default
      roles: [compute, gateway]
      networkMappings:
        - { providerNetwork: physnet1, bridge: br-ex, hostLocal: { cidr: 172.30.0.0/24 } }
  endpoints:
    public:
      consoles: true
      service:
        type: NodePort
        address: 192.0.2.10
        nodePorts:
          keystone: 30500
          glance: 30292
          placement: 30778
          neutron: 30696
          nova: 30774
          cinder: 30776
          horizon: 30443
          novnc: 30680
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
    - { name: medium, vcpus: 2, memorySize: 4Gi, diskSize: 40Gi }
  images:
    - name: cirros
      sourceURL: https://download.cirros-cloud.net/0.6.3/cirros-0.6.3-x86_64-disk.img
      checksum: sha256:7d6355852aeb6dbcd191bcda7cd74f1536cfe5cbf8a10495a7283a8396e4b75b
      diskFormat: qcow2
      properties: { os_admin_user: cirros }
  networks:
    - name: public
      providerNetwork: physnet1
      routerExternal: true
      subnets:
        - { name: public, cidr: 172.30.0.0/24, dhcp: false }
  projects:
    - name: demo
  accounts:
    - { name: demo, project: demo, roles: [member], interface: public }
