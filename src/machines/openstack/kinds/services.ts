/**
 * The registry of OpenStack services. Each export becomes a CRD and a section of the control plane. The order of the
 * lines does not matter. Horizon is not listed, because it takes its plugins from this list. See
 * docs/contributing/add-a-service.md.
 */

export { barbican } from './barbican/index.ts';
export { cinder } from './cinder/index.ts';
export { designate } from './designate/index.ts';
export { glance } from './glance/index.ts';
export { heat } from './heat/index.ts';
export { keystone } from './keystone/index.ts';
export { manila } from './manila/index.ts';
export { neutron } from './neutron/index.ts';
export { nova } from './nova/index.ts';
export { octavia } from './octavia/index.ts';
export { placement } from './placement/index.ts';
