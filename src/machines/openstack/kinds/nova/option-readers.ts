import { middlewareSections, type OptionReaders } from '../../config/component-config.ts';

/**
 * The components that read scheduling options. They include the API and the conductor, which build and retry scheduling
 * requests with `nova/scheduler/utils.py`.
 */
const schedulingComponents = ['api', 'conductor', 'scheduler'];

/**
 * Maps `nova.conf` sections and options to the components that read them, so that an `extraConfig` change restarts only
 * those components. A key lists `section` or `section/option` names, separated by spaces. Source: the uses of
 * `CONF.<section>` in Nova 31 to 34.
 */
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
