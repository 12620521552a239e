/** Compares the manifest changes of a plan with `kubectl diff` and `kubectl apply`. No operator runs. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { runCli } from '../../src/tools/cli/run.ts';
import type { KubeObject } from '../../src/kube/object.ts';
import { ENABLED_LABEL } from '../../src/machines/openstack/operator.ts';
import { compareObjects } from '../../src/tools/plan/differences.ts';
import { Plan } from '../../src/tools/plan/schema.ts';
import { HttpKubeClient } from '../../src/runtime/client/client.ts';
import { loadKubeConfig } from '../../src/runtime/client/kubeconfig.ts';
import { systemClock as clock } from '../../src/runtime/system.ts';
import { createTestCli } from '../support/cli.ts';
import { isGate } from '../support/tier.ts';
import { applyAll, kubectl } from './kubectl.ts';
import { testClusterEnv } from './operator.ts';

const folder = mkdtempSync(join(tmpdir(), 'plan-'));
const [file, printMerged] = [join(folder, 'manifest.json'), join(folder, 'print-merged')];
const namespace = `plan-apply-${process.pid}`;
let client: HttpKubeClient;

beforeAll(async () => {
  const access = await loadKubeConfig({ clock, kubeconfig: testClusterEnv('KUBECONFIG') });
  client = new HttpKubeClient(access, { clock, fieldManager: 'test' });
  writeFileSync(printMerged, '#!/bin/sh\ncat "$2"/*\n', { mode: 0o755 });
  applyAll({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, labels: { [ENABLED_LABEL]: 'true' } } });
});
afterAll(async () => {
  kubectl('delete', 'namespace', namespace, '--wait=false');
  await client.close();
  rmSync(folder, { recursive: true });
});

/** The control plane is paused, so that a plan does not simulate its deployment. */
const cloud = (spec: object = {}, labels?: object) => ({
  apiVersion: 'openstack.k8s.io/v1alpha1',
  kind: 'OpenStackControlPlane',
  metadata: { name: 'cloud', namespace, labels, annotations: { 'openstack.k8s.io/paused': 'true' } },
  // With an empty section, kubectl cannot complete the switch from client-side to server-side apply.
  spec: { ovnNetwork: { northdReplicas: 1 }, nova: { virtType: 'fake' }, ...spec },
});
const secret = (fields: object) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name: 'a', namespace },
  ...fields,
});

const manifests = {
  minimal: cloud(),
  heat: cloud({ heat: { deletionPolicy: 'Delete' } }),
  retainedHeat: cloud({ heat: { deletionPolicy: 'Retain' } }),
  scaledHeat: cloud({ heat: { replicas: 2 } }),
  emptyHeat: cloud({ heat: {} }),
  nullHeat: cloud({ heat: null }),
  teamLabel: cloud({}, { team: 'a' }),
  siteLabel: cloud({}, { site: 'a' }),
  oneKey: secret({ data: { a: 'YQ==' } }),
  twoKeys: secret({ data: { a: 'YQ==', b: 'Yg==' } }),
  oneString: secret({ stringData: { a: 'new' } }),
  twoStrings: secret({ stringData: { a: 'a', b: 'b' } }),
};
const commands = {
  client: ['apply'],
  server: ['apply', '--server-side'],
  tool: ['apply', '--server-side', '--field-manager=tool'],
  force: ['apply', '--server-side', '--force-conflicts'],
  create: ['create'],
  patch: ['patch', '--type=merge', '--patch-file', file],
};
type Step = `${keyof typeof commands}:${keyof typeof manifests}`;

/** Writes the manifest of a step, and returns the arguments of kubectl. */
function prepare(step: Step): string[] {
  const [command, manifest] = step.split(':') as [keyof typeof commands, keyof typeof manifests];
  writeFileSync(file, JSON.stringify(manifests[manifest]));
  return [...commands[command], '-f', file];
}

const write = (step: Step) => JSON.parse(kubectl(...prepare(step), '-o=json')) as KubeObject;

/** Runs all steps except the last, and plans the last. */
async function planLastStep(steps: readonly Step[]) {
  onTestFinished(() => void kubectl('delete', '-f', file, '--wait=false'));
  const before = steps.slice(0, -1).map(write).at(-1)!;
  const flags = prepare(steps.at(-1)!).slice(1);
  let output = '';
  const code = await runCli(
    ['plan', ...flags, '-o', 'json'],
    createTestCli({ client, clock }, (text) => (output += text)),
  );
  return { before, flags, code, output };
}

function runDiff(flags: readonly string[]): KubeObject {
  const env = { ...process.env, KUBECONFIG: testClusterEnv('KUBECONFIG'), KUBECTL_EXTERNAL_DIFF: printMerged };
  return parse(execFileSync(testClusterEnv('KUBECTL'), ['diff', ...flags], { env, encoding: 'utf8' })) as KubeObject;
}

/**
 * The steps, whether the last one changes the object, and whether `kubectl diff` shows that result. It masks Secrets,
 * and misses the removals of the first server-side apply after a client-side apply. The gate runs the first three.
 */
const sequences: readonly (readonly [steps: Step[], isChange: boolean, isInDiff: boolean])[] = [
  [['server:minimal', 'client:heat', 'client:minimal'], true, true],
  [['client:heat', 'server:minimal'], true, false],
  [['tool:heat', 'tool:minimal'], true, true],
  [['server:oneKey', 'client:twoKeys', 'client:oneKey'], true, false],
  [['server:heat', 'client:minimal'], false, true],
  [['server:heat', 'server:minimal'], true, true],
  [['tool:heat', 'server:minimal'], false, true],
  [['tool:heat', 'server:heat', 'server:minimal'], false, true],
  [['tool:heat', 'force:retainedHeat'], true, true],
  [['tool:minimal', 'client:heat', 'tool:minimal'], true, false],
  [['client:heat', 'server:heat', 'client:minimal'], true, true],
  [['client:heat', 'server:retainedHeat'], true, true],
  [['client:heat', 'server:scaledHeat'], true, false],
  [['client:heat', 'client:emptyHeat'], true, true],
  [['client:heat', 'patch:scaledHeat', 'client:minimal'], true, true],
  [['client:heat', 'patch:scaledHeat', 'server:minimal'], true, false],
  [['client:minimal', 'patch:heat', 'client:minimal'], false, true],
  [['client:minimal', 'patch:heat', 'client:nullHeat'], true, true],
  [['client:nullHeat', 'patch:heat', 'client:nullHeat'], false, true],
  [['create:heat', 'client:minimal'], false, true],
  [['create:heat', 'server:minimal'], false, true],
  [['client:teamLabel', 'patch:siteLabel', 'client:minimal'], true, true],
  [['client:twoKeys', 'server:oneKey'], true, false],
  [['client:twoKeys', 'client:oneString'], true, false],
  [['client:twoStrings', 'client:oneString'], true, false],
  [['server:twoStrings', 'server:oneString'], true, false],
  [['client:twoStrings', 'server:oneString'], true, false],
];

it.each(isGate ? sequences.slice(0, 3) : sequences)(
  'predicts the last step of %j',
  async (steps, isChange, isInDiff) => {
    const { before, flags, output } = await planLastStep(steps);
    expect(output).toMatch(/^{/);
    const planned = Plan.parse(JSON.parse(output)).changes.flatMap(({ fields }) => fields);
    if (isInDiff) expect(new Set(planned)).toEqual(new Set(compareObjects(before, runDiff(flags))));
    expect(new Set(planned)).toEqual(new Set(compareObjects(before, write(steps.at(-1)!))));
    expect(planned.length > 0).toBe(isChange);
  },
);

it('predicts the conflict of a server-side apply', async () => {
  expect(await planLastStep(['tool:heat', 'server:retainedHeat'])).toMatchObject({
    code: 3,
    output: expect.stringMatching(/spec\.heat\.deletionPolicy[^]*--force-conflicts/),
  });
  expect(() => write('server:retainedHeat')).toThrow('conflict');
});
