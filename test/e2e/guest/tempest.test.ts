import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { runTempest } from '../support/tempest.ts';
import { ensureCloud, namespace, outside } from './cloud.ts';

const exclusions = parse(readFileSync('scripts/tempest/exclusions.yaml', 'utf8')) as {
  readonly fakeDriverOnly?: boolean;
  readonly tests: readonly string[];
}[];

const guest = ['--image', 'guest', '--ssh-user', 'root'];

beforeAll(() => ensureCloud());
beforeEach(connectHostToExternalNetwork);

describe('A control plane with real compute nodes', { timeout: 3_600_000 }, () => {
  it('passes the Tempest API tests that the fake driver cannot run', async () => {
    const filter = exclusions.flatMap(({ fakeDriverOnly, tests }) => (fakeDriverOnly === true ? tests : [])).join('|');
    const results = await runTempest(namespace, 'api', '--filter', filter, ...guest);
    expect(results).toMatchObject({ failed: [], excluded: [] });
  });

  it('passes the Tempest network scenarios', async () => {
    // The other scenario, test_server_basic_ops, needs curl and a CD-ROM driver, which the test guest does not have.
    const filter = 'test_(network|security_groups)_basic_ops';
    const { failed } = await runTempest(namespace, 'scenario', '--filter', filter, ...guest);
    expect(failed).toEqual([]);
  });
});

/** Lets Tempest reach floating IPs from the host, where it also reaches the APIs. The link exists during the test. */
async function connectHostToExternalNetwork(): Promise<void> {
  const onHost = (script: string) => void execFileSync('bash', ['-ec', script], { stdio: 'pipe' });
  onHost('ip link add oso-uplink up type veth peer name host netns oso-outside');
  onTestFinished(() => onHost('ip link delete oso-uplink'));
  // The userspace datapath of Open vSwitch does not compute offloaded checksums.
  onHost('ethtool --offload oso-uplink tx off; ip address add 203.0.113.2/24 dev oso-uplink');
  await outside('ip link set host master uplink up');
}
