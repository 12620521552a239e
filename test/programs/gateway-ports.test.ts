import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { patchSource } from '../support/patches.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';

const unpatched = { updated: 'ACTIVE a', merged: 'DOWN', moved: 'ACTIVE a', unclaimed: 'DOWN', disabled: 'DOWN' };
const anyNode: unknown = expect.stringMatching(/^ACTIVE [ab]$/);
const repaired = {
  ...unpatched,
  merged: 'ACTIVE a',
  moved: 'ACTIVE b',
  'first of two': anyNode,
  'second of two': anyNode,
};

it.each(Object.keys(supportedReleases))(
  'Neutron %s binds a gateway port whose OVN event it missed',
  async (release) => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'gateway-ports-'));
    const script = join(import.meta.dirname, 'gateway_ports.py');
    const command = [pythonPathForRelease(release), script, directory.path, patchSource('neutron-gateway-ports')];
    const { code, stdout, stderr } = await runSubprocess(command);
    if (code !== 0) throw new Error(stderr);
    expect(JSON.parse(stdout)).toMatchObject({
      unpatched: { ports: unpatched },
      otherProcess: { ports: unpatched, bindings: 0 },
      failing: { ports: unpatched, bindings: 3 },
      repaired: { ports: repaired, bindings: 3 },
      repeated: { ports: repaired, bindings: 0 },
    });
  },
);
