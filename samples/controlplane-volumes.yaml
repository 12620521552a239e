# A control plane that stores volumes and their backups without Ceph, on PersistentVolumeClaims of the default
# StorageClass. For NFS, see docs/configure/cinder.md.
apiVersion: openstack.k8s.io/v1alpha1
kind: OpenStackControlPlane
metadata:
  name: cloud
spec:
  release: '2026.1'
  cinder:
    backends:
      # A ReadWriteOnce claim limits the cloud to one compute node.
      - name: local
        storage: { size: 20Gi }
    backup:
      # Use a StorageClass on another machine, or `s3`, so that the backups survive the loss of the disk.
      storage: { size: 20Gi }
  ovnNetwork: {}
  nova:
    # The fake driver runs no virtual machines. With a real compute node, remove this line.
    virtType: fake
