import { middlewareSections, type OptionReaders } from '../../openstack/component-config.ts';

/** The components of Nova that read the `nova.conf` with the database credentials. */
export const novaControlComponents = ['api', 'metadata', 'conductor', 'scheduler', 'novncproxy'] as const;

/** The API and the conductor use `nova/scheduler/utils.py` to build and retry scheduling requests. */
const schedulingComponents = ['api', 'conductor', 'scheduler'];

/** The readers of Nova's options. Source: the uses of `CONF.<section>` in Nova 31 to 34. */
export const novaOptionReaders: OptionReaders = {
  'filter_scheduler/pci_in_placement filter_scheduler/track_instance_changes': [...schedulingComponents, 'compute'],
  'filter_scheduler/enabled_filters scheduler/max_attempts scheduler/max_placement_results': schedulingComponents,
  'filter_scheduler scheduler metrics': ['scheduler'],
  quota: ['api', 'conductor'],
  'conductor image_cache/precache_concurrency': ['conductor'],
  console: ['novncproxy'],
  'libvirt image_cache devices guestfs os_vif_* os_brick DEFAULT/reserved_host_*': ['compute'],
  [middlewareSections]: ['api', 'metadata'],
};
