import { readFileSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { runTempest } from '../support/tempest.ts';
import {
  connectHostToExternalNetwork,
  ensureCloud,
  namespace,
  nodeGroups,
  tempestGuestFlags as guest,
} from './cloud.ts';

const exclusions = parse(readFileSync('scripts/tempest/exclusions.yaml', 'utf8')) as {
  readonly fakeDriverOnly?: boolean;
  readonly tests: readonly string[];
}[];

const crossTenantTest = 'test_cross_tenant_traffic';

// Neutron balances routers evenly only if every gateway node has an availability zone, or if none has.
const zonedNodeGroups = nodeGroups.map((group) => ({ ...group, availabilityZone: 'zone-a' }));

beforeAll(() => ensureCloud(() => Promise.resolve({ nodeGroups: zonedNodeGroups })));
beforeEach(connectHostToExternalNetwork);

describe('A control plane with real compute nodes', { timeout: 3_600_000 }, () => {
  it('passes the Tempest API tests that the fake driver cannot run', async () => {
    const filter = exclusions.flatMap(({ fakeDriverOnly, tests }) => (fakeDriverOnly === true ? tests : [])).join('|');
    const results = await runTempest(namespace, 'api', '--filter', filter, ...guest);
    // Tempest reports the failure of a test that is marked as unstable as a skip.
    expect(results).toMatchObject({ failed: [], excluded: [], skipped: [] });
  });

  it('passes the Tempest network scenarios', async () => {
    // Omit the scenario test_server_basic_ops, because the test VM image has no curl and no CD-ROM driver.
    const filter = `test_(network|security_groups)_basic_ops(?!.*${crossTenantTest})`;
    const { failed } = await runTempest(namespace, 'scenario', '--filter', filter, ...guest);
    expect(failed).toEqual([]);
  });

  // The userspace datapath can drop traffic between two routers that use the same gateway node. Without concurrent
  // tests, Neutron schedules the two routers of this test to different nodes.
  it('passes the Tempest scenario with traffic between two routers', async () => {
    const { failed } = await runTempest(namespace, 'scenario', '--filter', crossTenantTest, ...guest);
    expect(failed).toEqual([]);
  });
});
