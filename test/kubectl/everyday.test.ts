import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Sandbox, timeoutFlag } from './sandbox.ts';

/** What a person does with kubectl, in order, on one sandbox. */
let sandbox: Sandbox;
const folder = mkdtempSync(join(tmpdir(), 'kubectl-test-'));
const file = join(folder, 'cache.yaml');
const k = (...args: string[]): Promise<string> => sandbox.kubectl(...args);
const env = { PATH: `${join(import.meta.dirname, '..', '..', 'bin')}:${process.env['PATH']}` };
const plugin = (...args: string[]): Promise<string> => sandbox.kubectlWith(env, 'openstack', ...args);
const manifest = (spec: string): string =>
  `apiVersion: openstack.k8s.io/v1alpha1\nkind: Memcached\nmetadata: {name: cache}\nspec: ${spec}\n`;

/** `kubectl create` … `typed` …: kubectl sends these in protobuf. */
const created = [
  ['namespace'],
  ['secret generic', '--from-literal=password=a b'],
  ['configmap', '--from-literal=a=', '--from-literal=b=ü'],
  ['serviceaccount'],
  ['deployment', '--image=nginx', '--replicas=2', '--port=80'],
  ['job', '--image=busybox', '--', 'sh', '-c', 'true'],
  ['service clusterip', '--tcp=80:8080'],
  ['poddisruptionbudget', '--selector=app=x', '--min-available=1'],
];

beforeAll(async () => {
  sandbox = await Sandbox.start();
  await sandbox.allReady();
});
afterAll(async () => {
  expect(await sandbox.stop()).toBe(0);
  expect(await sandbox.leftovers()).toEqual([]);
  rmSync(folder, { recursive: true, force: true });
});

it('gets: columns, wide, all, yaml, names', async () => {
  expect(await k('get', 'keystone')).toMatch(
    /^NAME +READY +AVAILABLE +STATE +WAITING-FOR +AGE\nkeystone +True +True +Ready +\d\w+\n$/,
  );
  expect(await k('get', 'keystone', '-o', 'wide')).toContain('http://keystone-api.openstack.svc:5000/v3');
  expect(await k('get', 'all')).toMatch(/deployment\.apps\/keystone-api +1\/1/);
  expect(await k('get', 'mariadb', 'mariadb', '-o', 'yaml')).toContain('kind: MariaDB');
  expect(await k('get', 'secrets', '-o', 'name')).toContain('secret/keystone-fernet-keys');
  expect(await k('get', 'nothing')).toContain(`the server doesn't have a resource type "nothing"`);
});

it('describes, with conditions and Events', async () => {
  const said = await k('describe', 'keystone', 'keystone');
  expect(said).toMatch(/^ +Normal +Ready /m);
  expect(said).toMatch(/Type: +Ready/);
  expect(await k('describe', 'deployment', 'keystone-api')).toMatch(/Replicas: +1 desired/);
  expect(await k('events')).toContain('Keystone/keystone');
});

it('has the plugin: kubectl openstack, with its exit codes', async () => {
  expect(JSON.parse(await plugin('status', '-o', 'json'))).toMatchObject({
    items: Array.from({ length: 3 }, () => ({ ready: 'True' })),
  });
  expect(JSON.parse(await plugin('why', 'keystone/keystone', '-o', 'json'))).toMatchObject({
    kind: 'Keystone',
    state: 'Ready',
  });
  expect(await plugin('trace', 'keystone/keystone')).toContain('   ✓ MariaDB/mariadb  Ready');
  expect(await plugin('why', 'keystone/missing')).toMatch(/error: .*missing/);
});

it('explains', async () => {
  const path = '{.spec.versions[0].schema.openAPIV3Schema.properties.spec.properties.mariadbRef.description}';
  const description = await k('get', 'crd', 'keystones.openstack.k8s.io', '-o', `jsonpath=${path}`);
  expect(description).toContain('MariaDB');
  expect((await k('explain', 'keystone.spec.mariadbRef')).replaceAll(/\s+/g, ' ')).toContain(description);
  expect(await k('api-resources', '--api-group', 'openstack.k8s.io')).toContain('memcacheds');
});

it('refuses a field that is not there, and a value that may not be', async () => {
  writeFileSync(file, manifest('{replica: 1}'));
  expect(await k('apply', '-f', file)).toContain('strict decoding error: unknown field "spec.replica"');
  writeFileSync(file, manifest('{replicas: 5}'));
  expect(await k('apply', '-f', file)).toMatch(/"cache" is invalid: spec: .*replicas/);
});

it('applies, by the client and by the server, and tells conflicts', async () => {
  writeFileSync(file, manifest('{replicas: 1}'));
  expect(await k('apply', '-f', file)).toContain('created');
  expect(await k('apply', '-f', file)).toContain('unchanged');
  expect(await k('wait', '--for=condition=Ready', 'memcached/cache', timeoutFlag)).toContain('condition met');
  writeFileSync(file, manifest('{replicas: 0}'));
  expect(await k('diff', '-f', file)).toContain('-  replicas: 1\n+  replicas: 0');
  expect(await k('apply', '-f', file)).toContain('configured');
  expect(await k('apply', '--server-side', '--field-manager', 'other', '-f', file)).toContain('serverside-applied');
  writeFileSync(file, manifest('{replicas: 1}'));
  expect(await k('apply', '--server-side', '--field-manager', 'third', '-f', file)).toContain('conflict');
  expect(await k('apply', '--server-side', '--field-manager', 'third', '--force-conflicts', '-f', file)).toContain(
    'serverside-applied',
  );
});

it('edits, labels, annotates, patches and scales', async () => {
  const editor = join(folder, 'editor.sh');
  writeFileSync(editor, '#!/bin/sh\nsed -i "s/replicas: 1/replicas: 0/" "$1"\n');
  chmodSync(editor, 0o755);
  expect(await sandbox.kubectlWith({ EDITOR: editor }, 'edit', 'memcached', 'cache')).toContain('edited');
  expect(await k('get', 'memcached', 'cache', '-o', 'jsonpath={.spec.replicas}')).toBe('0');
  expect(await k('label', 'memcached', 'cache', 'team=x')).toContain('labeled');
  expect(await k('annotate', 'memcached', 'cache', 'note=y')).toContain('annotated');
  expect(await k('patch', 'memcached', 'cache', '--type', 'merge', '-p', '{"spec":{"replicas":1}}')).toContain(
    'patched',
  );
  expect(await k('get', 'memcached', '-l', 'team=x', '-o', 'name')).toBe('memcached.openstack.k8s.io/cache\n');
  expect(await k('scale', 'deployment', 'keystone-api', '--replicas', '3')).toContain('scaled');
  await sandbox.until('the replicas of the spec are back', async () => {
    return (await k('get', 'deployment', 'keystone-api', '-o', 'jsonpath={.spec.replicas}')) === '1';
  });
  expect(await k('rollout', 'status', 'deployment/keystone-api', timeoutFlag)).toContain('successfully rolled out');
  expect(await k('scale', 'keystone', 'keystone', '--replicas', '2')).toContain('scaled');
  await sandbox.until('there are two, of which one may be evicted at a time', async () => {
    return (await k('get', 'pdb', 'keystone-api', '-o', 'jsonpath={.spec.maxUnavailable}')) === '1';
  });
  expect(await k('scale', 'keystone', 'keystone', '--replicas', '1')).toContain('scaled');
});

it('watches, and deletes', async () => {
  const watched = sandbox.begin('get', 'memcached', '-w');
  try {
    await sandbox.until('the watch shows what there is', () => /^cache +/m.test(watched.printed()));
    const before = watched.printed().length;
    expect(await k('delete', 'memcached', 'cache', timeoutFlag)).toContain('deleted');
    expect(await k('get', 'memcached', 'cache')).toContain('"cache" not found');
    await sandbox.until('the watch shows the change', () => /^cache +/m.test(watched.printed().slice(before)));
  } finally {
    watched.end();
  }
});

it('creates what is typed first, the same as from a file', async () => {
  for (const [what = '', ...args] of created) {
    const kind = what.split(' ');
    const file = join(folder, 'typed.json');
    writeFileSync(file, await k('create', ...kind, 'typed', '--dry-run=client', '-o', 'json', ...args));
    expect(await k('create', ...kind, 'typed', ...args), what).toContain('typed created');
    expect(await k('diff', '-f', file), what).toBe('');
    expect(await k('delete', kind[0] ?? '', 'typed', timeoutFlag), what).toContain('deleted');
  }
});

it('applies a List, and refuses an unknown field in it', async () => {
  const list = (data: string): string =>
    `apiVersion: v1\nkind: List\nitems: [{apiVersion: v1, kind: ConfigMap, metadata: {name: of-list}, ${data}: {a: b}}]\n`;
  const file = join(folder, 'list.yaml');
  writeFileSync(file, list('data'));
  expect(await k('apply', '-f', file)).toContain('configmap/of-list created');
  expect(await k('apply', '-f', file)).toContain('configmap/of-list unchanged');
  expect(await k('apply', '--server-side', '--force-conflicts', '-f', file)).toContain('serverside-applied');
  writeFileSync(file, list('date'));
  expect(await k('replace', '-f', file)).toContain('unknown field "date"');
  expect(await k('delete', '-f', file)).toContain('deleted');
});

it('says who one is, and what it does not do', async () => {
  expect(await k('auth', 'can-i', 'create', 'keystones')).toBe('yes\n');
  expect(await k('auth', 'whoami')).toContain('sandbox');
  expect(await k('top', 'pods')).toContain('Metrics API not available');
  expect(await k('logs', 'deployment/keystone-api')).toContain('sandbox');
  expect(await k('get', 'cronjobs')).toMatch(/error: .*cronjobs\.batch/s);
});

it('lists what a deleted resource has left, and takes it away when told', async () => {
  const left = (...args: string[]): Promise<string> => plugin('retained', ...args);
  expect(JSON.parse(await left('-o', 'json'))).toEqual({ items: [] });
  expect(await k('delete', 'keystone', 'keystone', timeoutFlag)).toContain('deleted');
  await sandbox.until('nothing has it in use', async () => !/(Deployment|Pod|Job)\//.test(await left()));
  expect(await left()).toMatch(/^Keystone\/keystone +Secret\/keystone-fernet-keys +88 B/m);
  expect(await left('--delete', 'keystone/keystone')).toMatch(/error: .*--yes/);
  expect(await k('get', 'secrets', '-o', 'name')).toContain('secret/keystone-fernet-keys');
  expect(await left('--delete', 'keystone/keystone', '--yes')).not.toContain('error: ');
  expect(await k('get', 'secrets', '-o', 'name')).not.toContain('keystone');
  expect(await k('apply', '-f', 'samples/keystone.yaml')).toContain('created');
  await sandbox.allReady();
});

it('puts together what a bug report needs', async () => {
  const said = await plugin('support-bundle');
  expect(said).toContain('$ kubectl openstack status -n openstack -o wide\n');
  expect(said).toMatch(/✓ Keystone\/keystone +Ready/);
  expect(said).toMatch(/\$ kubectl get events .*\n(.*\n)+.*keystone\/keystone/);
  expect(said).toMatch(/\$ kubectl logs -n openstack keystone-api-.*\n.*sandbox/);
  expect(said).not.toMatch(/the server could not|unknown (flag|command)/);
});

it('drains a node, restarts a rollout, and deletes all Pods', async () => {
  const [node = ''] = (await k('get', 'nodes', '-o', 'jsonpath={.items[*].metadata.name}')).split(' ');
  expect(await k('drain', node, '--ignore-daemonsets', '--delete-emptydir-data', timeoutFlag)).toContain('drained');
  await sandbox.until('it is seen why nothing starts', async () =>
    (await k('events')).includes('0/1 nodes are available: 1 node(s) were unschedulable.'),
  );
  expect(await k('uncordon', node)).toContain('uncordoned');
  expect(await k('rollout', 'restart', 'deployment/keystone-api')).toContain('restarted');
  expect(await k('rollout', 'status', 'deployment/keystone-api', timeoutFlag)).toContain('successfully rolled out');
  expect(await k('delete', 'pods', '--all', timeoutFlag)).toContain('deleted');
  await sandbox.allReady();
});
