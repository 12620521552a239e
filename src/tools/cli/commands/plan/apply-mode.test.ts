import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { createTestCli } from '../../../../../test/support/cli.ts';
import { createTestCluster, type TestCluster } from '../../../../../test/support/test-cluster.ts';
import type { KubeClient } from '../../../../kube/client.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { lastAppliedAnnotation } from '../../../plan/manifests.ts';
import { Plan } from '../../../plan/schema.ts';
import { apiErrorFromStatus } from '../../../../runtime/client/api-status.ts';
import { mergePatch } from '../../../sandbox/json.ts';
import { runCli } from '../../run.ts';

const folder = mkdtempSync(join(tmpdir(), 'plan-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** The control plane is paused, so that a plan does not simulate its deployment. */
const minimal = {
  apiVersion: 'openstack.k8s.io/v1alpha1',
  kind: 'OpenStackControlPlane',
  metadata: { name: 'cloud', namespace: 'default', annotations: { 'openstack.k8s.io/paused': 'true' } },
  spec: { ovnNetwork: {}, nova: { virtType: 'fake' } },
};
const merge = (object: object, patch: object) => mergePatch(object, patch) as KubeObject;
const withHeat = merge(minimal, { spec: { heat: { deletionPolicy: 'Delete' } } });
const heatField = 'spec.heat';
const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a', namespace: 'default' }, data: { a: 'YQ==' } };
const withKey = merge(secret, { data: { b: 'Yg==' } });

let cluster: TestCluster;
let client: KubeClient;
beforeEach(async () => {
  cluster = await createTestCluster();
  client = { ...cluster.admin };
});

const typeOf = ({ kind }: KubeObject) => (kind === 'Secret' ? Builtin.Secret : cluster.typeOf(kind));

/** Creates an object with a server-side apply, and then adds fields with a client-side apply. */
function applyInBothModes(first: KubeObject, second: KubeObject, lastApplied = JSON.stringify(second)): void {
  cluster.world.api.apply(typeOf(first), first, { manager: 'kubectl' });
  const patch = merge(second, { metadata: { annotations: { [lastAppliedAnnotation]: lastApplied } } });
  cluster.world.api.mergePatch(typeOf(first), first.metadata, patch, { manager: 'kubectl-client-side-apply' });
}

function forbidPatches({ kind }: KubeObject, message: string): void {
  const subject = { description: 'patch', isSecret: kind === 'Secret' };
  client.mergePatch = () => Promise.reject(apiErrorFromStatus(subject, 403, { kind: 'Status', message }));
}

async function run(manifest: object, ...flags: string[]) {
  const file = join(folder, 'manifest.json');
  writeFileSync(file, JSON.stringify(manifest));
  let output = '';
  const { version } = cluster.world.api.store;
  const cli = createTestCli({ client, clock: cluster.clock }, (text) => (output += text));
  const code = await runCli(['plan', '-f', file, '-o', 'json', ...flags], cli);
  expect(cluster.world.api.store.version).toBe(version);
  return { code, output };
}

/** Returns the first two levels of the changed fields, and the warnings about the object. */
async function plan(manifest: KubeObject, ...flags: string[]) {
  const { output } = await run(manifest, ...flags);
  expect(output).toMatch(/^{/);
  const { changes, warnings } = Plan.parse(JSON.parse(output));
  return {
    paths: [...new Set(changes.flatMap(({ fields }) => fields.map(({ path }) => path.split('.', 2).join('.'))))],
    warnings: warnings.filter((warning) => warning.includes(`${manifest.kind}/`)),
  };
}

describe.each([
  [heatField, minimal, withHeat],
  ['data.b', secret, withKey],
])('a plan that omits %s, which a client-side apply added after a server-side apply', (path, first, second) => {
  beforeEach(() => applyInBothModes(first, second));

  it.each([[[]], [['--server-side']]])('shows the removal with the flags %j', async (flags) => {
    expect(await plan(first, ...flags)).toEqual({ paths: [path], warnings: [] });
  });

  it('shows the removal without permission for a dry run', async () => {
    forbidPatches(first, 'User "a" cannot patch resource "b" in the namespace "default"');
    expect(await plan(first)).toEqual({ paths: [path], warnings: [expect.stringContaining('dry run')] });
  });

  it('fails if an admission webhook denies the dry run', async () => {
    forbidPatches(first, 'admission webhook "guard" denied the request');
    expect(await run(first)).toEqual({ code: 3, output: expect.stringContaining('guard') });
  });
});

it.each([
  ['kubectl', 'apply', {}, '--server-side'],
  ['flux', 'apply', { 'kustomize.toolkit.fluxcd.io/name': 'a' }, '--server-side --field-manager flux'],
  ['helm', 'create', { 'app.kubernetes.io/managed-by': 'Helm' }, '--server-side --field-manager helm'],
] as const)('warns about a field that only the field manager %s removes', async (manager, verb, labels, flags) => {
  cluster.world.api[verb](typeOf(withHeat), merge(withHeat, { metadata: { labels } }), { manager });
  expect(await plan(minimal)).toEqual({
    paths: [],
    warnings: [expect.stringMatching(`${heatField}.*use ${flags}\\.`)],
  });
  expect(await plan(minimal, ...flags.split(' '))).toEqual({
    paths: [heatField],
    warnings: expect.arrayContaining([expect.stringContaining('omit --server-side')]),
  });
});

it('simulates the changes of a mutating webhook', async () => {
  applyInBothModes(minimal, minimal);
  client.mergePatch = (type, ref, patch, options) =>
    cluster.admin.mergePatch(type, ref, merge(patch, withHeat), options);
  expect(await plan(minimal)).toEqual({ paths: [heatField], warnings: [] });
});

it('requires --force-conflicts to change the field of another manager', async () => {
  cluster.world.api.apply(Builtin.Secret, merge(secret, { data: { a: 'Yg==' } }), { manager: 'other' });
  expect(await run(secret, '--server-side')).toEqual({ code: 3, output: expect.stringContaining('--force-conflicts') });
  expect((await plan(secret, '--server-side', '--force-conflicts')).paths).toEqual(['data.a']);
});

it('rejects an unknown field that the dry run drops', async () => {
  applyInBothModes(minimal, minimal);
  expect(await run(merge(minimal, { spec: { haet: {} } }))).toEqual({
    code: 3,
    output: expect.stringContaining('spec.haet'),
  });
});

it('does not quote an invalid last-applied annotation', async () => {
  applyInBothModes(secret, secret, 'hunter');
  expect(await run(secret)).toEqual({ code: 3, output: expect.stringMatching(/^(?![^]*hunter).*last-applied/) });
});

it.each(['--field-manager=a', '--force-conflicts', '--server-side --delete', '--server-side --from=a'])(
  'rejects the flags %s',
  async (flags) => {
    expect(await run(minimal, ...flags.split(' '))).toEqual({
      code: 3,
      output: expect.stringContaining('--server-side'),
    });
  },
);
