/** Exercises the model test of the section "Test kinds". */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { LastingCondition, ModelOptions } from 'openstack-operator/testing';
import { expect, onTestFinished, vi } from 'vitest';
import { useTemporaryFolder } from '../baseline.ts';
import { exercise, library } from './exercise.ts';
import { apiVersion, declareServer, defineDatabase, defineWiki, describeKind, stepOf } from './wiki.ts';

const { assertModel, Builtin, runModelTest } = library;
const folder = useTemporaryFolder('model-reports-');
/** Replays only the first path of each type, because the examples already run complete model tests. */
const shortRun: ModelOptions = { spec: { tag: '1' }, transitionsOnly: true, sample: (paths) => paths.slice(0, 1) };

exercise(['assertModel', 'spec', 'kinds', 'objects', 'Builtin'], 'the model test deploys a dependency', async () => {
  const kind = library.defineKind(describeKind(), {
    version: 1,
    dependencies: { database: { kind: 'Database', ref: () => 'main' } },
    steps: { Deployed: { ...stepOf(declareServer()), dependsOn: ['database'] } },
  });
  const images = new Set<string | undefined>();
  await assertModel(kind, {
    ...shortRun,
    spec: { tag: 'wiki' },
    kinds: [defineDatabase()],
    objects: [{ apiVersion, kind: 'Database', metadata: { name: 'main' }, spec: { tag: 'db' } }],
    invariants: {
      'collects the images': (cluster) =>
        cluster.list(Builtin.Pod, {}).every(({ spec }) => images.add(spec?.containers[0]?.image?.split(':')[1])),
    },
  });
  expect(images).toEqual(new Set(['db', 'wiki']));
});

exercise(
  [
    'runModelTest',
    'invariants',
    'specChanges',
    'command',
    'npx vitest run',
    'reportDir',
    'MODEL_REPORT_DIR',
    'MODEL_PATH',
  ],
  'a violated invariant has a report and a command that replays it',
  async () => {
    onTestFinished(() => void vi.unstubAllEnvs());
    const kind = defineWiki(declareServer());
    const options: ModelOptions = {
      ...shortRun,
      specChanges: [{ tag: 'bad' }],
      invariants: {
        'no bad image': (cluster) => !JSON.stringify(cluster.list(Builtin.Deployment, {})).includes('busybox:bad'),
      },
    };
    const first = await runModelTest(kind, { ...options, reportDir: join(folder, 'option') });
    expect(first.failures).toEqual([expect.stringContaining('no bad image')]);
    expect(dirname(first.reportFile!)).toBe(join(folder, 'option'));
    expect(readFileSync(first.reportFile!, 'utf8')).toContain('no bad image');
    const [, path] = /MODEL_PATH=(\S+) npx vitest run/.exec(first.shortestFailure!)!;

    vi.stubEnv('MODEL_PATH', path);
    vi.stubEnv('MODEL_REPORT_DIR', join(folder, 'variable'));
    const replay = await runModelTest(kind, { ...options, command: 'make test' });
    expect(replay).toMatchObject({ paths: 1, shortestFailure: expect.stringContaining(`${path} make test`) });
    expect(dirname(replay.reportFile!)).toBe(join(folder, 'variable'));
    await expect(assertModel(kind, options)).rejects.toThrow('no bad image');
  },
);

exercise(['conditions', 'outcome', 'Stalled'], 'a change must have its outcome during a lasting fault', async () => {
  const start: LastingCondition['start'] = (cluster) => cluster.injectPodFault({}, 'neverReady');
  const run = (outcome: LastingCondition['outcome']) =>
    runModelTest(defineWiki(declareServer()), {
      ...shortRun,
      specChanges: [{ tag: '2' }],
      conditions: { outage: { start, outcome } },
    });
  expect((await run('stalls')).failures, 'the resource reports Stalled').toEqual([]);
  expect((await run('completes')).failures).toEqual([expect.stringContaining('outage')]);
});

exercise(['unreachable'], 'the list of unreachable transitions must be complete and current', async () => {
  const unreachable = ['Pending → Nowhere'];
  const { coverageErrors } = await runModelTest(defineWiki(declareServer()), { ...shortRun, unreachable });
  expect(coverageErrors).toContainEqual(expect.stringContaining('Pending → Nowhere'));
  expect(coverageErrors).toContainEqual(expect.stringContaining('Deleting'));
});
