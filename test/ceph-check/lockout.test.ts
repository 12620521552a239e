// @module-tag data-safety
/** Locks a host out of a real Ceph cluster. The host is a network namespace inside that of the test. */
import { execFileSync } from 'node:child_process';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { recoveryScript } from '../../src/machines/openstack/kinds/nova/recovery/job.ts';
import { hostProgram } from '../support/programs.ts';

const ceph = ['cluster/ceph.sh', '--name', 'ceph-lockout', '--address', '10.77.0.1'];
const script = `
  [ -z "$(ip route)" ] || { echo "The network namespace is not new" >&2; exit 1; }
  mount -t tmpfs tmpfs /run; mkdir /run/lock
  ip netns add old; ip link add host type veth peer name eth0 netns old
  ip address add 10.77.0.1/24 dev host; ip -n old address add 10.77.0.2/24 dev eth0
  ip link set lo up; ip link set host up; ip -n old link set eth0 up
  "$@" wipe; CEPH_CONF=$("$@" up) /usr/bin/python3 -B "$0"`;

it('refuses the writes of a locked-out host, including those of later clients, until it is released', () => {
  onTestFinished(() => void execFileSync('bash', [...ceph, 'wipe']));
  const namespaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const command = ['bash', '-euc', script, join(import.meta.dirname, 'lockout.py'), ...ceph];
  const env = { ...process.env, PYTHONPATH: dirname(hostProgram(recoveryScript)) };
  const output = execFileSync('unshare', [...namespaces, ...command], { env, encoding: 'utf8' });
  expect(JSON.parse(output)).toEqual({
    before: ['written', 'written', 'written'],
    withoutCapability: ['inUse', 'unfenced', 'written'],
    withWrongAddress: ['inUse', 'unfenced'],
    // No lock of the image `later` shows which address its host uses.
    lockedOut: { running: null, dead: null, elsewhere: 'inUse', later: 'unfenced' },
    expiryYear: expect.toSatisfy((year: number) => year >= new Date().getFullYear() + 9),
    writes: { new: 'written', old: 'refused', laterClient: 'refused' },
    content: 'n',
    afterRelease: 'written',
    entries: ['10.77.0.9:0/0'],
  });
});
