# The reference cloud: nine services, a Gateway, Ceph and backups.
# Before you apply this file, create the Secrets and replace the marked values. See docs/configure/reference-cloud.md.
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackControlPlane
metadata:
  name: cloud
spec:
  release: '2026.1'
  # The default policies leave the ports for compute nodes open. This field restricts them too.
  networkPolicy: {}
  endpoints:
    public:
      # Replace with your domain and your Gateway.
      domains: [cloud.example.org]
      gateway: { name: public, namespace: gateways }
  ceph:
    # Replace with the FSID and the monitors of your Ceph cluster.
    fsid: 11111111-2222-4333-8444-555555555555
    monitors: [192.0.2.1, 192.0.2.2, 192.0.2.3]
  housekeeping: { schedule: '0 3 * * *', retention: 720h }
  backupBeforeUpgrade: { maxAge: 1h, scheduleRef: nightly }
  ovnNetwork: {}
  glance: { rbd: {} }
  cinder: { backup: {} }
  nova:
    # The fake driver runs no virtual machines. With real compute nodes, replace this line with `rbd: {}`, and set
    # networkPolicy.nodeCIDRs.
    virtType: fake
  barbican: {}
  heat: {}
  horizon: {}
---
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
