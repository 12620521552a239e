import { expect, it } from 'vitest';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { patchSource } from '../support/patches.ts';

/** Fails ten connection attempts. Prints the next pause and the timeout of the next attempt, in milliseconds. */
const failConnections = `
from ovs import reconnect

now = 0
client = reconnect.Reconnect(now)
client.enable(now)
for _ in range(10):
    client.connecting(now)
    client.connect_failed(now, 111)
pause = client.timeout(now)
assert client.run(now + pause) == reconnect.CONNECT
client.connecting(now)
print(pause, client.timeout(now))
`;

it.each(Object.keys(supportedReleases))(
  'the OVSDB client of Neutron %s retries every second and keeps its connection timeout',
  async (release) => {
    const run = (patch: string) => runSubprocess([pythonPathForRelease(release), '-c', patch + failConnections]);
    expect(await run(patchSource('neutron-ovsdb-reconnect'))).toMatchObject({ stdout: '1000 8000\n' });
    expect(await run('')).toMatchObject({ stdout: '8000 8000\n' });
  },
);
