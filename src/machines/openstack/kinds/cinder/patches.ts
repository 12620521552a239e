import { pythonProgram } from '../../../engine/asset.ts';
import { commit, definePatches, forProbes } from '../../patches/patch.ts';

const remoteFsConnector = 'os_brick.initiator.connectors.remotefs:RemoteFsConnector.connect_volume';

export const patches = definePatches({
  'node-requests': {
    images: ['cinder-api'],
    reason:
      'The API denies the background requests of nova-compute, whose user has no `admin` role. Policy rules do not affect the project filter of database queries.',
    upstream: { none: 'It is not a defect. Cinder expects that nova-compute has the role `admin`.' },
    targets: ['oslo_context.context:RequestContext.from_environ(cls, environ) uses roles HTTP_X_ROLES'],
    onFailure: 'exit',
    source: pythonProgram(import.meta.url, 'scripts/node_requests.py'),
  },
  'cinder-heartbeat': {
    reason:
      'The Pod of a worker is ready even if its driver has failed. A new scheduler can reject all volumes for two minutes.',
    upstream: forProbes,
    targets: ['cinder.service:Service.report_state(self) uses is_working model_disconnected'],
    onFailure: 'exit',
    onImport: 'cinder.service',
    source: pythonProgram(import.meta.url, 'scripts/cinder_heartbeat.py'),
  },
  'cinder-root-helper': {
    reason: 'Cinder runs `qemu-img` through `sudo`, which fails in an unprivileged Pod. No option changes that.',
    upstream: { none: 'It is not a defect. Cinder expects that its user can run `sudo`.' },
    targets: ['cinder.utils:get_root_helper()'],
    onFailure: 'exit',
    onImport: 'cinder.utils',
    source: pythonProgram(import.meta.url, 'scripts/run_without_sudo.py'),
  },
  'cinder-claim-volumes': {
    images: ['cinder-volume'],
    reason:
      'The NFS driver needs privileges to mount its share, can fill the file system, and probes the format of files that guests write. It cannot clone or extend an attached volume.',
    upstream: { none: 'It would be a new driver for a directory that is already mounted.' },
    targets: [
      ...[
        'initialize_connection uses get_active_image_from_info _qemu_img_info',
        '_create_snapshot_online(self, snapshot, backing_filename, new_snap_path) uses _do_create_snapshot',
        '_nova_assisted_vol_snap_delete(self, context, snapshot, delete_info)',
        '_read_info_file(self, info_path, empty_if_missing)',
        '_local_path_volume_info(self, volume)',
        '_is_volume_attached(self, volume)',
      ].map((method) => `cinder.volume.drivers.nfs:NfsDriver.${method}`),
      'cinder.image.image_utils:fetch_verify_image uses fetch',
      'cinder.image.image_utils:fetch_to_volume_format uses fetch replace_xenserver_image_with_coalesced_vhd',
      remoteFsConnector,
    ],
    onFailure: 'exit',
    onImport: 'cinder.volume.drivers.nfs',
    offSwitch: 'The patch is loaded only for a backend with `storage`.',
    source: pythonProgram(import.meta.url, 'scripts/serve_claim.py'),
  },
  'cinder-claim-backups': {
    images: ['cinder-backup'],
    reason:
      'The backup of a file volume that has snapshots **omits its data**. A user can choose the path or bucket of a backup, and backups can fill the file system.',
    upstream: { none: 'It belongs to `cinder-claim-volumes`.' },
    targets: [
      'cinder.backup.manager:BackupManager._connect_device uses connect_volume',
      'cinder.backup.drivers.posix:PosixBackupDriver.update_container_name(self, backup, container)',
      'cinder.backup.drivers.posix:PosixBackupDriver.get_object_writer(self, container, object_name, extra_metadata)',
      'cinder.backup.chunkeddriver:ChunkedBackupDriver._create_container uses update_container_name',
      remoteFsConnector,
    ],
    onFailure: 'exit',
    onImport: 'cinder.backup.manager',
    offSwitch: 'The patch is not loaded if Cinder uses only Ceph.',
    source: pythonProgram(import.meta.url, 'scripts/store_backups.py'),
  },
  'cinder-claim-encryption': {
    images: ['cinder-api'],
    reason: 'An encrypted volume on a PersistentVolumeClaim ends in the status `error`, and its owner gets no cause.',
    upstream: { none: 'It belongs to `cinder-claim-volumes`.' },
    targets: [
      'cinder.volume.flows.api.create_volume:ExtractVolumeRequestTask._get_encryption_key_id uses is_encrypted',
    ],
    onFailure: 'skip',
    dependsOnSpec: true,
    source: pythonProgram(import.meta.url, 'scripts/refuse_encryption.py'),
  },
  'cinder-internal-keystone': {
    images: ['cinder-api'],
    reason:
      "Cinder looks up projects through Keystone's public endpoint, which Pods may be unable to reach. No option changes that.",
    upstream: {
      reference: `The lookup for default volume types comes from ${commit('cinder', 'e63cb8548a')}. No report is known.`,
    },
    targets: ['keystoneclient.client:Client', 'cinder.api.api_utils:_keystone_client uses client Client'],
    onFailure: 'skip',
    source: pythonProgram(import.meta.url, 'scripts/use_internal_keystone.py'),
  },
  'cinder-restored-volumes': {
    images: ['cinder-api'],
    reason:
      'After a restore, a user can **destroy a volume** whose [record is outdated](../operate/after-restore.md#locked-volumes). No volume status prevents every such request.',
    upstream: { none: 'It would be a new feature. Cinder assumes that its database is never older than its storage.' },
    targets: [
      ...[
        'delete(self, context, volume, force, unmanage_only, cascade)',
        'retype(self, context, volume, new_type, migration_policy)',
        'migrate_volume',
        'revert_to_snapshot(self, context, volume, snapshot)',
        'reimage',
        'reserve_volume(self, context, volume)',
        'initialize_connection(self, context, volume, connector)',
        'attach',
        '_extend(self, context, volume, new_size, attached)',
        'extend uses _extend',
        'extend_attached_volume uses _extend',
        'attachment_create(self, ctxt, volume_ref, instance_uuid, connector, attach_mode)',
        'attachment_delete(self, ctxt, attachment)',
      ].map((method) => `cinder.volume.api:API.${method}`),
      'cinder.backup.api:API.restore(self, context, backup_id, volume_id, name)',
      'cinder.group.api:API.delete(self, context, group, delete_volumes)',
      'cinder.compute.nova:novaclient(context, privileged_user, timeout, api_version)',
    ],
    onFailure: 'exit',
    protectsRestore: true,
    source: pythonProgram(import.meta.url, 'scripts/protect_restored_volumes.py'),
  },
});
