import { pythonProgram } from '../../../engine/asset.ts';
import { bug, commit, definePatches, forProbes } from '../../patches/patch.ts';

/** This module reads options when it is imported, so a patch must not import it before Nova does. */
const compute = 'nova.compute.manager';

const placementClient = 'nova.scheduler.client.report';

export const patches = definePatches({
  'nova-await-services': {
    images: ['nova-compute'],
    reason:
      'nova-compute exits if it starts before Keystone or Placement, and waits up to 10 seconds after the conductor has started.',
    upstream: { none: 'It is not a defect. Nova expects a service manager that restarts it without a growing delay.' },
    targets: [
      'nova.conductor.api:API.wait_until_ready(self, context, early_timeout, early_attempts)',
      `${placementClient}:SchedulerReportClient.__init__ uses _create_client`,
    ],
    onFailure: 'skip',
    onImport: compute,
    source: pythonProgram(import.meta.url, 'scripts/await_control_plane.py'),
  },
  'nova-defer-placement': {
    images: ['nova-conductor', 'nova-scheduler'],
    reason: 'The conductor and the scheduler exit if they start before Placement, although Nova intends to continue.',
    upstream: { none: 'This project has found no report of the defect, and has not filed one yet.' },
    targets: [`${placementClient}:SchedulerReportClient._create_client(self) uses get_sdk_adapter`],
    onFailure: 'skip',
    onImport: placementClient,
    source: pythonProgram(import.meta.url, 'scripts/defer_placement.py'),
  },
  'nova-heartbeat': {
    images: ['nova-compute'],
    reason: 'The Pod of nova-compute is ready before the host can build instances, so a rollout continues too early.',
    upstream: forProbes,
    targets: [
      'nova.servicegroup.drivers.db:DbDriver._report_state(self, service) uses model_disconnected',
      'nova.servicegroup.drivers.mc:MemcachedDriver._report_state(self, service) uses model_disconnected',
      'nova.servicegroup.api:INITIAL_REPORTING_DELAY',
      `${compute}:ComputeManager.__init__ uses rt`,
      'nova.compute.resource_tracker:ResourceTracker.__init__ uses compute_nodes',
    ],
    onFailure: 'exit',
    onImport: compute,
    source: pythonProgram(import.meta.url, 'scripts/nova_heartbeat.py'),
  },
  'nova-long-tasks': {
    images: ['nova-compute'],
    releases: ['2026.1', '2026.1'],
    reason: 'A restart of nova-compute interrupts running instance builds and snapshots.',
    upstream: { reference: `Fixed in 2026.2 by ${commit('nova', 'fec26fb64b')}.` },
    targets: ['nova.service:Service.stop(self)', `${compute}:ComputeManager.cleanup_host(self)`],
    onFailure: 'skip',
    onImport: compute,
    neededIf: 'has_target("nova.utils:destroy_long_task_executor")',
    source: pythonProgram(import.meta.url, 'scripts/finish_long_tasks.py'),
  },
  'nova-queued-builds': {
    images: ['nova-compute'],
    reason: 'An instance whose build was queued during a restart of nova-compute gets the status `ERROR`.',
    upstream: { reference: `The fix of ${bug(1833581)} added this behavior. No report is known.` },
    targets: [
      'nova.service:Service.start(self)',
      `${compute}:ComputeManager._error_out_instances_whose_build_was_interrupted uses _set_instance_obj_error_state`,
    ],
    onFailure: 'skip',
    onImport: compute,
    source: pythonProgram(import.meta.url, 'scripts/keep_queued_builds.py'),
  },
  'nova-node-identity': {
    images: ['nova-compute'],
    reason:
      'nova-compute does not start on a [reinstalled node](../operate/node-maintenance.md#reinstall-a-compute-node).',
    upstream: { none: 'It is not a defect. Nova expects that a deployment tool restores the file `compute_id`.' },
    targets: [
      `${compute}:ComputeManager._ensure_existing_node_identity(self, service_ref)`,
      'nova.virt.node:read_local_node_uuid',
      'nova.virt.node:write_local_node_uuid(node_uuid)',
    ],
    onFailure: 'skip',
    onImport: compute,
    source: pythonProgram(import.meta.url, 'scripts/restore_node_identity.py'),
  },
  'nova-restored-instances': {
    images: ['nova-compute'],
    reason:
      'After a restore, nova-compute can stop or **destroy instances** to match [outdated records](../operate/after-restore.md#locked-instances).',
    upstream: { none: 'It would be a new feature. Nova assumes that its database is never older than its hosts.' },
    targets: [
      'nova.service:Service.start(self)',
      'nova.virt.driver:ComputeDriver.manage_image_cache(self, context, instances)',
      ...[
        '_init_instance(self, context, instance)',
        '_sync_instance_power_state',
        '_get_instances_on_driver',
        '_get_power_state',
        'periodic_tasks',
        'run_periodic_tasks uses _periodic_tasks',
      ].map((method) => `${compute}:ComputeManager.${method}`),
    ],
    onFailure: 'exit',
    onImport: compute,
    protectsRestore: true,
    source: pythonProgram(import.meta.url, 'scripts/protect_restored_instances.py'),
  },
  'nova-claim-volumes': {
    images: ['nova-compute'],
    reason:
      'nova-compute mounts NFS volumes itself, and hangs with their server. It can start a guest from an outdated file of a volume that has snapshots.',
    upstream: { none: 'It belongs to the patch `cinder-claim-volumes` of Cinder.' },
    targets: [
      `${compute}:ComputeManager`,
      'nova.virt.libvirt.volume.nfs:LibvirtNFSVolumeDriver.get_config(self, connection_info, disk_info) uses device_path format',
      'nova.virt.libvirt.volume.mount:_HostMountState.__init__(self, host, generation) uses list_guests',
      'nova.virt.libvirt.driver:LibvirtDriver._volume_snapshot_create(self, context, instance, guest, volume_id, new_file)',
      'nova.virt.libvirt.driver:LibvirtDriver._volume_snapshot_delete uses file_to_merge merge_target_file',
    ],
    onFailure: 'exit',
    onImport: 'nova.virt.libvirt.driver',
    source: pythonProgram(import.meta.url, 'scripts/use_claim_volumes.py'),
  },
  'nova-scp-protocol': {
    images: ['nova-compute'],
    reason: 'Copying a disk to another node fails, because `scp` uses SFTP, which the migration account rejects.',
    upstream: { none: 'It is not a defect. The migration account of the operator rejects SFTP.' },
    targets: [
      'oslo_concurrency.processutils:execute',
      'nova.virt.libvirt.volume.remotefs:SshDriver.copy_file uses scp processutils execute',
    ],
    onFailure: 'skip',
    onImport: 'nova.virt.libvirt.volume.remotefs',
    source: pythonProgram(import.meta.url, 'scripts/use_scp_protocol.py'),
  },
});
