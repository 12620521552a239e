import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { patchCheckArguments, patchesResult } from '../../src/machines/openstack/service/patch-check.ts';
import { disabledPatchesField } from '../../src/machines/openstack/patches/load.ts';
import { nova } from '../../src/machines/openstack/kinds/services.ts';
import { allPatches } from '../../scripts/patch-reference.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { runSubprocess } from './subprocess.ts';
import { getPatch, patchSource } from '../support/patches.ts';
import { allServices } from '../support/services.ts';
import { hostCommand } from '../support/programs.ts';
import { readResult, validateParams } from '../support/results.ts';

const python = process.env['TEST_PYTHON'] ?? '';
const scripts = globSync('src/**/*.py');
const findScript = (source: string) => scripts.find((path) => basename(path) === basename(source)) ?? source;
const read = (path: string) => readFileSync(path, 'utf8');

async function findChanges(sources: Record<string, string>): Promise<[name: string, change: string][]> {
  const result = await runSubprocess([python, join(import.meta.dirname, 'find_patches.py')], JSON.stringify(sources));
  expect(result.stderr).toBe('');
  return JSON.parse(result.stdout) as [string, string][];
}

describe('the list of patches', () => {
  it('has one patch for each name', () => {
    for (const patch of allServices.flatMap(({ service }) => service.patches))
      expect(patch).toEqual(getPatch(patch.name));
  });

  it('contains every script that changes imported code', async () => {
    const declared = allPatches.map(({ source }) => findScript(source));
    const paths = scripts.filter((path) => !declared.includes(path));
    const changes = await findChanges(Object.fromEntries(paths.map((path) => [path, read(path)])));
    // These are public extension points, or affect only the operator's own programs.
    expect(changes.map(([path, change]) => `${basename(path)}: ${change}`).toSorted()).toEqual([
      'check_config.py: sys.modules[missing.name]',
      'load_balancers.py: self.helper.delete_port',
      'load_patch.py: spec.loader.exec_module',
      'load_patch.py: sys.meta_path.insert',
      'local_settings.py: enabled.__path__',
      'oidc_callback.py: ThreadingHTTPServer.request_queue_size',
      'smoke_test.py: connection.session.request',
      'uwsgi_shutdown.py: uwsgi.atexit',
      "without_profiler.py: sys.modules['osprofiler']",
    ]);
  });

  it('has a target for each attribute that a patch replaces', async () => {
    const changes = await findChanges(
      Object.fromEntries(allPatches.map(({ name, source }) => [name, read(findScript(source))])),
    );
    // The search must recognize every known patch.
    expect(new Set(changes.map(([name]) => name))).toEqual(new Set(allPatches.map(({ name }) => name)));
    const unchecked = changes.filter(([name, change]) => {
      const checked = ['setattr', ...getPatch(name).targets.join().split(/\W/)];
      return !checked.includes(change.split('.').at(-1) ?? '');
    });
    expect(unchecked).toEqual([]);
  });

  it('was reviewed for the newest release, and has only patches that a supported release needs', () => {
    const releases = Object.keys(supportedReleases);
    expect(allPatches.map((patch) => patch.releases[1])).toContain(releases.at(-1));
    expect(allPatches.filter((patch) => !releases.includes(patch.releases[1]))).toEqual([]);
  });

  it.each(allPatches)('has an upstream reference for $name, or the reason why there is none', ({ upstream }) => {
    const link =
      /\]\(https:\/\/(bugs\.launchpad\.net\/bugs|(github\.com|opendev\.org)\/[-\w/]+\/(issues|commit))\/\w+\)/;
    if ('reference' in upstream) expect(upstream.reference).toMatch(link);
    else expect(upstream.none).toMatch(/^[A-Z]\S*( \S+){7,}\.$/);
  });

  it('has only names that the check of an image can report', () => {
    for (const { name } of allPatches)
      expect(validateParams(patchesResult, { skipped: [name] }).skipped).toEqual([name]);
  });

  it('lets a service disable only its own patches, and none that protects credentials', () => {
    const names = ['rpc-requeue', 'nova-heartbeat', 'cinder-heartbeat', 'log-context', 'memcached-tls'];
    expect(names.filter((name) => disabledPatchesField(nova.service.patches).safeParse([name]).success)).toEqual(
      names.slice(0, 2),
    );
  });
});

describe('the loader', () => {
  const matching = 'deadline = lambda fsm, now: fsm.state_entered + fsm.backoff';

  it.each([
    { member: matching, disabled: 'other', result: 'applied' },
    { member: matching, disabled: 'other,neutron-ovsdb-reconnect', result: 'disabled' },
    { member: matching.replace('deadline', 'renamed'), disabled: '', result: 'skipped' },
    { member: matching.replace(', now', ''), disabled: '', result: 'skipped' },
    { member: matching.replace('backoff', 'renamed'), disabled: '', result: 'skipped' },
  ])('logs $result for $member', async ({ member, disabled, result }) => {
    const program = `import sys
class Reconnect:
    class Backoff:
        ${member}
sys.modules["ovs.reconnect"] = sys.modules[__name__]
before = dict(vars(Reconnect.Backoff))
${patchSource('neutron-ovsdb-reconnect')}
print("unchanged" if before == vars(Reconnect.Backoff) else "changed", end="")`;
    expect(await runSubprocess([python, '-c', program], '', { DISABLED_PATCHES: disabled })).toEqual({
      code: 0,
      stdout: result === 'applied' ? 'changed' : 'unchanged',
      stderr: expect.stringContaining(`Runtime patch neutron-ovsdb-reconnect: ${result}`),
    });
  });

  it.each([
    'memcached-tls',
    'node-requests',
    'alembic-database-url',
    'keystone-totp',
    'nova-restored-instances',
  ] as const)('ends a process that lacks the target of %s, even if it catches every exception', async (name) => {
    const { targets, offSwitch } = getPatch(name);
    const program = `import sys
sys.modules.update({target.split(":")[0]: sys for target in sys.argv[2:]})
try:
    exec(sys.argv[1], {})
finally:
    print("still running")`;
    const env = { DISABLED_PATCHES: offSwitch === undefined ? '' : name };
    expect(await runSubprocess([python, '-c', program, patchSource(name), ...targets], '', env)).toEqual({
      code: 22,
      stdout: '',
      stderr: expect.stringContaining(targets[0] ?? ''),
    });
  });
});

describe('the check of an image', () => {
  const image = {
    'cinder/objects.py': 'def register_all(): pass',
    'cinder/utils.py': 'def get_root_helper(): pass',
    'ovs/reconnect.py':
      'class Reconnect:\n class Backoff:\n  deadline = lambda fsm, now: fsm.state_entered + fsm.backoff',
  };
  const rejection = expect.stringMatching(/^does not match the runtime patch cinder-root-helper \(.*cinder.utils/);

  it.each([
    { change: {}, code: 0, expected: undefined },
    {
      change: { 'ovs/reconnect.py': '' },
      code: 0,
      expected: { outcome: 'passed', params: { skipped: ['neutron-ovsdb-reconnect'] } },
    },
    {
      change: { 'cinder/utils.py': 'def get_root_helper(added): pass' },
      code: 1,
      expected: { outcome: 'rejected', code: 'badImage', params: {}, message: rejection },
    },
    {
      change: { 'cinder/utils.py': undefined },
      code: 1,
      expected: { outcome: 'rejected', code: 'badImage', params: {}, message: rejection },
    },
  ])('exits with code $code after the change $change', async ({ change, code, expected }) => {
    const root = mkdtempSync(join(tmpdir(), 'image-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    for (const name of ['cinder', 'ovs']) mkdirSync(join(root, name));
    for (const [path, text] of Object.entries({ ...image, ...change }))
      if (text !== undefined) writeFileSync(join(root, path), text);
    const env = { PYTHONPATH: root, TERMINATION_LOG: join(root, 'message') };
    const command = [
      python,
      '-S',
      ...hostCommand(patchCheckArguments(['cinder-root-helper', 'neutron-ovsdb-reconnect'].map(getPatch))),
    ];
    const result = await runSubprocess(command, '', env);
    expect([result.code, readResult(env.TERMINATION_LOG)]).toEqual([code, expected]);
  });
});
