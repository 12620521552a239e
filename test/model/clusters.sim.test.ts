import { describe, it } from 'vitest';
import { byTier } from '../support/tier.ts';
import { assertModelPasses, getKindByName } from './suite.ts';

describe('the operator follows the paths of the state machine for a cluster with three members', () => {
  it.each(['MariaDB', 'RabbitMQ', 'OVNNetwork'])('%s', (name) =>
    assertModelPasses(getKindByName(name), {
      members: true,
      transitionsOnly: true,
      every: byTier({ gate: 5, onDemand: 1 }),
    }),
  );
});
