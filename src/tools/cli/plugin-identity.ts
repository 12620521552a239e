import { version } from '../../runtime/version.ts';

/** The name, description and version in the help of the plugin. */
export const pluginIdentity = {
  name: 'kubectl openstack',
  description: 'Inspect, troubleshoot and operate OpenStack control planes that openstack-operator manages.',
  version,
};
