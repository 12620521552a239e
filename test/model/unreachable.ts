/**
 * Lists the state machine transitions that the model tests cannot trigger, each reviewed by hand. The tests fail if any
 * other transition is not covered.
 */

import type { KindDefinition } from '../../src/machines/engine/kind.ts';

/**
 * Transitions that are unreachable if a kind has no clean-up Jobs. The `CleanedUp` deletion step of such a kind is
 * always done.
 */
export const unreachableWithoutCleanUp = [
  'Deleting.CleanedUp → Deleting.Stopped',
  'Deleting.Removed → Deleting.Stopped',
];

/**
 * Returns the transitions back to `Deployed` of a service with an application credential. The credential needs the
 * Keystone user that the step `Bootstrapped` creates, so an earlier step is incomplete whenever `Bootstrapped` is.
 */
export function unreachableWithCredential({ managedResources, stepNames }: KindDefinition): string[] {
  if (!managedResources.some(({ id }) => id === 'app-credential')) return [];
  return stepNames.slice(stepNames.indexOf('Bootstrapped')).map((step) => `${step} → Deployed`);
}

/**
 * The unreachable transitions, as `from → to`, by kind. `runModelTest` fails if an entry does not exist or has become
 * reachable.
 */
export const reviewedUnreachableTransitions: Readonly<Record<string, readonly string[]>> = {
  MariaDB: unreachableWithoutCleanUp,
  RabbitMQ: unreachableWithoutCleanUp,
  OVNNetwork: unreachableWithoutCleanUp,
  Horizon: unreachableWithoutCleanUp,
  Memcached: unreachableWithoutCleanUp,
  // This transition is unreachable because Neutron's `NodesReady` step is always done. It has no objects with the
  // default spec, which the model tests use.
  Neutron: ['NodesReady → Bootstrapped'],
  OpenStackControlPlane: [
    ...unreachableWithoutCleanUp,
    // This transition is unreachable because the `PublicEndpointsReady` step is always done. It has no objects with
    // the default spec, which the model tests use.
    'PublicEndpointsReady → CoreServicesReady',
  ],
};
