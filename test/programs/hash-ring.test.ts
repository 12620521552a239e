import { expect, it } from 'vitest';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { patchSource } from '../support/patches.ts';

/** Replaces the only API process, and prints the process that gets the next event, before and after the patch. */
const replaceProcess = `
import sys
from types import SimpleNamespace
from unittest import mock
from neutron.common.ovn import hash_ring_manager

def find_process_after_replacement():
    with mock.patch.object(hash_ring_manager, 'db_hash_ring') as database, mock.patch.object(hash_ring_manager, 'context'):
        ring = hash_ring_manager.HashRingManager('group')
        ring._check_hashring_startup = False
        for name in ['old', 'new']:
            database.get_active_nodes.return_value = [SimpleNamespace(node_uuid=name, updated_at=None)]
            process, _ = ring.get_node('event')
    return process

before = find_process_after_replacement()
exec(sys.argv[1], {})
print(before, find_process_after_replacement())
`;

it.each(Object.keys(supportedReleases))('Neutron %s assigns no OVN event to a stopped API process', async (release) => {
  const result = await runSubprocess([
    pythonPathForRelease(release),
    '-c',
    replaceProcess,
    patchSource('neutron-hash-ring'),
  ]);
  expect(result).toMatchObject({ stdout: 'old new\n' });
});
