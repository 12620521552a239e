import {
  editSpecCommand,
  logsCommand,
  previousLogsCommand,
  type RunbookEntry,
} from '../../engine/status/runbook-entry.ts';

const docsPage = 'configure/ceph.md';
const s3 = { commands: [previousLogsCommand, editSpecCommand], docsPage: 'configure/s3-images.md' };
const claim = {
  commands: ['kubectl logs -n $NS POD -c storage-check --previous'],
  docsPage: 'configure/cinder.md',
};

/** Runbook entries for the checks of Ceph, S3 and claims, and for changes of a storage location, by condition reason. */
export const storageRunbook: Readonly<Record<string, RunbookEntry>> = {
  StoreInUse: {
    requiresUserAction: true,
    description:
      'An external database, RabbitMQ virtual host, Ceph pool, CephFS file system or S3 bucket is marked as used by another installation. If this cloud is a copy or a drill, give it its own store. If it replaces the other installation, stop that installation and confirm the takeover with the command in the condition message.',
    commands: [logsCommand, previousLogsCommand, editSpecCommand],
    docsPage: 'operate/take-over-stores.md',
  },
  CephUnreachable: {
    description:
      'The Pods cannot connect to a Ceph monitor. Check that the monitors have a quorum, that every name in `spec.ceph.monitors` resolves, and that no firewall blocks the ports 3300 and 6789. The operator repeats the check every few seconds.',
    commands: ['ceph mon stat', previousLogsCommand, editSpecCommand],
    docsPage,
  },
  CephKeyRejected: {
    requiresUserAction: true,
    description:
      'Ceph rejects the key of a user. The key is wrong or was replaced, the user does not exist, or the user lacks monitor capabilities. Store the current key in the Secret that the condition message names. The operator verifies the new key before it restarts any Pod.',
    commands: ['ceph auth get client.USER', previousLogsCommand],
    docsPage,
  },
  CephKeyTypeUnsupported: {
    requiresUserAction: true,
    description:
      'The key of a Ceph user has the type `aes256k`, and the Ceph client in the image is too old to read it. Give the user a key of the type `aes` and store it in the Secret that the condition message names, or use images with Ceph 19.2.6, 20.2.4 or later.',
    commands: [previousLogsCommand],
    docsPage,
  },
  CephClusterMismatch: {
    requiresUserAction: true,
    description:
      'The monitors belong to a Ceph cluster with a different FSID than `spec.ceph.fsid`. The log of the check shows the actual FSID. Correct the FSID, or the monitor addresses if they lead to the wrong cluster.',
    commands: [previousLogsCommand, editSpecCommand],
    docsPage,
  },
  CephPoolNotFound: {
    requiresUserAction: true,
    description:
      'A pool that the spec names does not exist in Ceph. The operator does not create pools. Create and initialize the pool, or correct its name in the spec.',
    commands: ['ceph osd pool ls', 'ceph osd pool create POOL && rbd pool init POOL', editSpecCommand],
    docsPage,
  },
  CephFileSystemNotFound: {
    requiresUserAction: true,
    description:
      'The CephFS file system that the spec names does not exist. The operator does not create file systems. Create it, or correct its name in the spec.',
    commands: ['ceph fs ls', editSpecCommand],
    docsPage: 'configure/manila.md',
  },
  CephFileSystemUnavailable: {
    description:
      'The Ceph monitors respond, but a write to the CephFS file system fails or times out. Check that an MDS and a manager are active, and that the pools are not full. Also check that the Pods can reach the managers on the ports 6800 to 7568.',
    commands: ['ceph health detail', previousLogsCommand],
    docsPage: 'configure/manila.md',
  },
  CephPermissionDenied: {
    requiresUserAction: true,
    description:
      'A Ceph user lacks the permission to write to its pool. Add `profile rbd pool=POOL` to the OSD capabilities of the user. The user of Manila instead needs the manager capability `allow rw`. `ceph auth caps` replaces all capabilities, so include the existing ones.',
    commands: ['ceph auth get client.USER', previousLogsCommand],
    docsPage,
  },
  CephPoolFull: {
    requiresUserAction: true,
    description:
      'A Ceph pool has reached its quota, or the cluster is full. Writes to the pool block, and deleting images or volumes can also fail. Raise the quota or add capacity first, and then delete unneeded data.',
    commands: ['ceph df detail', 'ceph osd pool get-quota POOL'],
    docsPage,
  },
  CephPoolUnavailable: {
    description:
      'The Ceph monitors respond, but a write to a pool fails or times out. Check for OSDs that are down and for inactive placement groups. Also check that the Pods can reach the OSDs on the ports 6800 to 7568.',
    commands: ['ceph health detail', previousLogsCommand],
    docsPage,
  },
  StorageUnreachable: {
    ...claim,
    commands: ['kubectl describe pod -n $NS POD'],
    description:
      'The file system of a claim of Cinder or Nova does not respond, or the node cannot mount it. Check the disk, or the NFS server, the network path and the NFS client of the node. With a hard mount, the guests wait and continue when the server returns.',
  },
  StorageStale: {
    ...claim,
    requiresUserAction: true,
    description:
      'The NFS server rejects the file handles of a mounted export, because the export was removed or recreated. Restore the export with its files and its `fsid`. If the problem remains, delete the Pods that mount the claim, and hard-reboot the instances that use it.',
  },
  StorageFull: {
    ...claim,
    requiresUserAction: true,
    description:
      'The file system of a claim is nearly full. Cinder creates no more volumes or backups there, but can still delete them. An instance pauses if its disk cannot grow. Free space on the file system, or enlarge it.',
  },
  StorageNotWritable: {
    ...claim,
    requiresUserAction: true,
    description:
      'Cinder or Nova cannot write to its claim. Kubernetes does not change the owner of an NFS export or a `hostPath` volume. Make the UID in the condition message the owner of its root directory, and export it read-write.',
  },
  StorageEmpty: {
    ...claim,
    requiresUserAction: true,
    description:
      'The database lists volumes, backups or instances on a claim, but the claim lacks their files. Usually a disk is not mounted, the export is wrong or the claim was replaced. The service does not use the claim until the files return, or until you confirm their loss with the command in the condition message.',
  },
  StorageSettingsChanged: {
    requiresUserAction: true,
    description:
      "The spec requests another StorageClass or access mode for an existing claim of Cinder or Nova. Revert the spec. To move Cinder's volumes, add a second backend. If the claim has no data yet, delete it.",
    commands: ['kubectl get pvc -n $NS', editSpecCommand],
    docsPage: claim.docsPage,
  },
  SingleNodeStorage: {
    requiresUserAction: true,
    description:
      'A Cinder backend on a ReadWriteOnce claim can serve only one compute node. The operator does not start nova-compute on another node, and does not add such a backend to a cloud with several. Use a ReadWriteMany claim or Ceph, or remove the compute label from the other nodes.',
    commands: ['kubectl get nodes -l openstack.k8s.io/compute', editSpecCommand],
    docsPage: claim.docsPage,
  },
  S3Unreachable: {
    ...s3,
    description:
      'The Pods cannot connect to the S3 server, or the server at that address does not implement the S3 API. Check `s3.endpoint`, the server and any firewall. The operator repeats the check every few seconds.',
  },
  S3CertificateInvalid: {
    ...s3,
    requiresUserAction: true,
    description:
      'The S3 server presents a certificate that is expired, names another host or has an unknown CA, or it does not serve TLS on that port. If the CA is private, store it in the key `ca.crt` of the Secret that `s3.secretName` names.',
  },
  S3KeyRejected: {
    ...s3,
    requiresUserAction: true,
    description:
      'The S3 server rejects the access key, or the key contains a character that Glance cannot use. Correct the Secret that the condition message names. The operator verifies the new key before it restarts any Pod.',
  },
  S3BucketNotFound: {
    ...s3,
    requiresUserAction: true,
    description: 'The bucket does not exist. The operator does not create buckets. Create it, or correct `s3.bucket`.',
  },
  S3RegionMismatch: {
    ...s3,
    requiresUserAction: true,
    description:
      'The S3 server reports that the bucket is in another region. Set `s3.region` and `s3.endpoint` to the values of the bucket.',
  },
  S3PermissionDenied: {
    ...s3,
    requiresUserAction: true,
    description:
      'The key of Glance lacks a permission on the bucket, or the bucket belongs to another account. Glance must list the bucket, and write, read and delete its objects.',
  },
  S3WriteFailed: {
    ...s3,
    description:
      'The S3 server accepts the key, but fails to store or return an object. The log of the check shows the error. Check the quota of the bucket and the free capacity of the server.',
  },
  SnapshotsSuspendInstances: {
    description:
      "Instance disks are in Ceph, but Nova is not configured to take snapshots inside Ceph. Nova then suspends an instance until it has copied the whole disk to the compute node. This warning does not affect readiness. Direct snapshots need write access to Glance's pool, which lets a compromised compute node change every image.",
    commands: [editSpecCommand],
    docsPage,
  },
  StorageChangeUnconfirmed: {
    requiresUserAction: true,
    description:
      'The spec no longer uses a storage location that can hold images, volumes or instance disks. The operator does not update the Pods of the service until you revert the spec or confirm the change. Move the data before you confirm. To confirm, set the annotation `openstack.k8s.io/accept-storage-change` to the value in the condition message.',
    commands: [
      editSpecCommand,
      'kubectl -n $NS annotate $RESOURCE --overwrite openstack.k8s.io/accept-storage-change=GENERATION',
    ],
    docsPage: 'operate/change-storage.md',
  },
};
