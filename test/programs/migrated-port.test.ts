import { expect, it } from 'vitest';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { pythonPathForRelease } from './package-options.ts';
import { runSubprocess } from './subprocess.ts';
import { patchSource } from '../support/patches.ts';

/** Prints the updates of a port binding for which Neutron sets the port to ACTIVE, before and after the patch. */
const matchUpdates = `
import json, sys
from types import SimpleNamespace as Row
from neutron.plugins.ml2.drivers.ovn.mech_driver.ovsdb.ovsdb_monitor import PortBindingChassisUpdateEvent

def matches(requested, chassis, additional, is_up=True, **old):
    port = Row(up=[is_up], enabled=[True])
    event = PortBindingChassisUpdateEvent(Row(nb_ovn=Row(lookup=lambda *_: port)))
    options = {'requested-chassis': requested}
    row = Row(type='', logical_port='port', options=options, chassis=[chassis], additional_chassis=additional)
    return bool(event.match_fn('update', row, Row(**{name.removeprefix('old_'): old[name] for name in old})))

def match_all():
    return {
        'started': matches('a,b', 'a', ['b'], old_additional_chassis=[]),
        'aborted': matches('a', 'a', [], old_additional_chassis=['b']),
        'completed': matches('b', 'b', [], old_chassis=['a'], old_additional_chassis=['b']),
        'completedWhileDown': matches('b', 'b', [], False, old_chassis=['a'], old_additional_chassis=['b']),
        'evacuated': matches('b', 'b', [], old_chassis=['a']),
    }

before = match_all()
exec(sys.argv[1], {})
print(json.dumps([before, match_all()]))
`;

it.each(Object.keys(supportedReleases))(
  'Neutron %s sets a port to ACTIVE when its live migration completes, and handles other updates as before',
  async (release) => {
    const command = [pythonPathForRelease(release), '-c', matchUpdates, patchSource('neutron-migrated-port')];
    const [before, after] = JSON.parse((await runSubprocess(command)).stdout) as object[];
    expect(before).toMatchObject({ completed: release < '2026.1', evacuated: true });
    expect(after).toEqual({ ...before, completed: true });
  },
);
