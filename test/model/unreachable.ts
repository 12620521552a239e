/** Reviewed transitions that the model tests cannot take. Any other transition without a path fails the tests. */

/** The kind has no clean-up Jobs, so its `CleanedUp` step is always done. */
export const unreachableWithoutCleanUp = [
  'Deleting.CleanedUp → Deleting.Stopped',
  'Deleting.Removed → Deleting.Stopped',
];

/**
 * The unreachable transitions, as `from → to`, by kind. `runModelTest` fails if an entry does not exist or has become
 * reachable.
 */
export const reviewedUnreachableTransitions: Readonly<Record<string, readonly string[]>> = {
  MariaDB: unreachableWithoutCleanUp,
  RabbitMQ: unreachableWithoutCleanUp,
  OVNNetwork: unreachableWithoutCleanUp,
  Memcached: [
    ...unreachableWithoutCleanUp,
    // Memcached has no data, so its `Removed` step is always done.
    'Deleting.Removed → Deleting.CleanedUp',
  ],
  // The `NodesReady` step has no objects with the default spec, which is the spec that the model tests use.
  Neutron: ['NodesReady → Bootstrapped', 'Ready → Bootstrapped', 'Degraded → Bootstrapped'],
  OpenStackControlPlane: [
    ...unreachableWithoutCleanUp,
    // The same applies to the `PublicEndpointsReady` step.
    'PublicEndpointsReady → CoreServicesReady',
    'Ready → CoreServicesReady',
    'Degraded → CoreServicesReady',
  ],
};
