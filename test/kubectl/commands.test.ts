import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SandboxProcess, kubectlTimeoutFlag } from './sandbox.ts';

/** The tests in this file share one sandbox and must run in order. */
let sandbox: SandboxProcess;
const folder = mkdtempSync(join(tmpdir(), 'kubectl-test-'));
const file = join(folder, 'cache.yaml');
const kubectl = (...args: string[]): Promise<string> => sandbox.kubectl(...args);
const env = { PATH: `${join(import.meta.dirname, '..', '..', 'bin')}:${process.env['PATH']}` };
const plugin = (...args: string[]): Promise<string> => sandbox.kubectlWithEnv(env, 'openstack', ...args);
const manifest = (spec: string): string =>
  `apiVersion: openstack.k8s.io/v1alpha1\nkind: Memcached\nmetadata: {name: cache}\nspec: ${spec}\n`;

/** Subcommands of `kubectl create` with their arguments. kubectl sends these objects as protobuf. */
const createCommands = [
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
  sandbox = await SandboxProcess.start();
  await sandbox.waitForAllReady();
});
afterAll(async () => {
  const { url } = sandbox;
  expect(await sandbox.stop()).toBe(0);
  expect(await sandbox.leftovers(url)).toEqual([]);
  rmSync(folder, { recursive: true, force: true });
});

it('supports get with default, wide, YAML and name output', async () => {
  expect(await kubectl('get', 'keystone')).toMatch(
    /^NAME +READY +AVAILABLE +STATE +STEP +WAITING-FOR +AGE\nkeystone +True +True +Ready +\d\w+\n$/,
  );
  expect(await kubectl('get', 'keystone', '-o', 'wide')).toContain('http://keystone-api.openstack.svc:5000/v3');
  expect(await kubectl('get', 'all')).toMatch(/deployment\.apps\/keystone-api +1\/1/);
  expect(await kubectl('get', 'mariadb', 'mariadb', '-o', 'yaml')).toContain('kind: MariaDB');
  expect(await kubectl('get', 'secrets', '-o', 'name')).toContain('secret/keystone-fernet-keys');
  expect(await kubectl('get', 'nothing')).toContain(`the server doesn't have a resource type "nothing"`);
});

it('supports describe, including conditions and Events', async () => {
  const output = await kubectl('describe', 'keystone', 'keystone');
  expect(output).toMatch(/^ +Normal +Ready /m);
  expect(output).toMatch(/Type: +Ready/);
  expect(await kubectl('describe', 'deployment', 'keystone-api')).toMatch(/Replicas: +1 desired/);
  expect(await kubectl('events')).toContain('Keystone/keystone');
});

it('runs the kubectl openstack plugin and propagates its exit code', async () => {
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

it('supports explain and api-resources', async () => {
  const path = '{.spec.versions[0].schema.openAPIV3Schema.properties.spec.properties.mariadbRef.description}';
  const description = await kubectl('get', 'crd', 'keystones.openstack.k8s.io', '-o', `jsonpath=${path}`);
  expect(description).toContain('MariaDB');
  expect((await kubectl('explain', 'keystone.spec.mariadbRef')).replaceAll(/\s+/g, ' ')).toContain(description);
  expect(await kubectl('api-resources', '--api-group', 'openstack.k8s.io')).toContain('memcacheds');
});

it('rejects an unknown field and an invalid value', async () => {
  writeFileSync(file, manifest('{replica: 1}'));
  expect(await kubectl('apply', '-f', file)).toContain('strict decoding error: unknown field "spec.replica"');
  writeFileSync(file, manifest('{replicas: 5}'));
  expect(await kubectl('apply', '-f', file)).toMatch(/"cache" is invalid: spec\.replicas: Invalid value: 5/);
});

it('supports client-side and server-side apply, and reports conflicts', async () => {
  writeFileSync(file, manifest('{replicas: 1}'));
  expect(await kubectl('apply', '-f', file)).toContain('created');
  expect(await kubectl('apply', '-f', file)).toContain('unchanged');
  expect(await kubectl('wait', '--for=condition=Ready', 'memcached/cache', kubectlTimeoutFlag)).toContain(
    'condition met',
  );
  writeFileSync(file, manifest('{replicas: 0}'));
  expect(await kubectl('diff', '-f', file)).toContain('-  replicas: 1\n+  replicas: 0');
  expect(await kubectl('apply', '-f', file)).toContain('configured');
  expect(await kubectl('apply', '--server-side', '--field-manager', 'other', '-f', file)).toContain(
    'serverside-applied',
  );
  writeFileSync(file, manifest('{replicas: 1}'));
  expect(await kubectl('apply', '--server-side', '--field-manager', 'third', '-f', file)).toContain('conflict');
  expect(
    await kubectl('apply', '--server-side', '--field-manager', 'third', '--force-conflicts', '-f', file),
  ).toContain('serverside-applied');
});

it('supports edit, label, annotate, patch and scale', async () => {
  const editor = join(folder, 'editor.sh');
  writeFileSync(editor, '#!/bin/sh\nsed -i "s/replicas: 1/replicas: 0/" "$1"\n');
  chmodSync(editor, 0o755);
  expect(await sandbox.kubectlWithEnv({ EDITOR: editor }, 'edit', 'memcached', 'cache')).toContain('edited');
  expect(await kubectl('get', 'memcached', 'cache', '-o', 'jsonpath={.spec.replicas}')).toBe('0');
  expect(await kubectl('label', 'memcached', 'cache', 'team=x')).toContain('labeled');
  expect(await kubectl('annotate', 'memcached', 'cache', 'note=y')).toContain('annotated');
  expect(await kubectl('patch', 'memcached', 'cache', '--type', 'merge', '-p', '{"spec":{"replicas":1}}')).toContain(
    'patched',
  );
  expect(await kubectl('get', 'memcached', '-l', 'team=x', '-o', 'name')).toBe('memcached.openstack.k8s.io/cache\n');
  expect(await kubectl('scale', 'deployment', 'keystone-api', '--replicas', '3')).toContain('scaled');
  await sandbox.waitFor('the replica count is reverted', async () => {
    return (await kubectl('get', 'deployment', 'keystone-api', '-o', 'jsonpath={.spec.replicas}')) === '1';
  });
  expect(await kubectl('rollout', 'status', 'deployment/keystone-api', kubectlTimeoutFlag)).toContain(
    'successfully rolled out',
  );
  expect(await kubectl('scale', 'keystone', 'keystone', '--replicas', '2')).toContain('scaled');
  await sandbox.waitFor('the PDB allows one of the two replicas to be evicted', async () => {
    return (await kubectl('get', 'pdb', 'keystone-api', '-o', 'jsonpath={.spec.maxUnavailable}')) === '1';
  });
  expect(await kubectl('scale', 'keystone', 'keystone', '--replicas', '1')).toContain('scaled');
});

it('supports watch and delete', async () => {
  const watch = sandbox.spawnKubectl('get', 'memcached', '-w');
  try {
    await sandbox.waitFor('the watch prints the initial state', () => /^cache +/m.test(watch.output()));
    const before = watch.output().length;
    expect(await kubectl('delete', 'memcached', 'cache', kubectlTimeoutFlag)).toContain('deleted');
    expect(await kubectl('get', 'memcached', 'cache')).toContain('"cache" not found');
    await sandbox.waitFor('the watch shows the change', () => /^cache +/m.test(watch.output().slice(before)));
  } finally {
    watch.stop();
  }
});

it('creates the same objects from kubectl create subcommands as from files', async () => {
  for (const [subcommand = '', ...args] of createCommands) {
    const kind = subcommand.split(' ');
    const file = join(folder, 'typed.json');
    writeFileSync(file, await kubectl('create', ...kind, 'typed', '--dry-run=client', '-o', 'json', ...args));
    expect(await kubectl('create', ...kind, 'typed', ...args), subcommand).toContain('typed created');
    expect(await kubectl('diff', '-f', file), subcommand).toBe('');
    expect(await kubectl('delete', kind[0] ?? '', 'typed', kubectlTimeoutFlag), subcommand).toContain('deleted');
  }
});

it('applies a List and rejects an unknown field in it', async () => {
  const list = (data: string): string =>
    `apiVersion: v1\nkind: List\nitems: [{apiVersion: v1, kind: ConfigMap, metadata: {name: of-list}, ${data}: {a: b}}]\n`;
  const file = join(folder, 'list.yaml');
  writeFileSync(file, list('data'));
  expect(await kubectl('apply', '-f', file)).toContain('configmap/of-list created');
  expect(await kubectl('apply', '-f', file)).toContain('configmap/of-list unchanged');
  expect(await kubectl('apply', '--server-side', '--force-conflicts', '-f', file)).toContain('serverside-applied');
  writeFileSync(file, list('date'));
  expect(await kubectl('replace', '-f', file)).toContain('unknown field "date"');
  expect(await kubectl('delete', '-f', file)).toContain('deleted');
});

it('supports auth commands and reports unsupported features', async () => {
  expect(await kubectl('auth', 'can-i', 'create', 'keystones')).toBe('yes\n');
  expect(await kubectl('auth', 'whoami')).toContain('sandbox');
  expect(await kubectl('top', 'pods')).toContain('Metrics API not available');
  expect(await kubectl('logs', 'deployment/keystone-api')).toContain('sandbox');
  expect(await kubectl('get', 'cronjobs')).toMatch(/error: .*cronjobs\.batch/s);
});

it('lists the retained objects of a deleted resource and deletes them after confirmation', async () => {
  const retained = (...args: string[]): Promise<string> => plugin('retained', ...args);
  // An earlier test has deleted this resource, whose certificates are retained.
  await retained('--delete', 'memcached/cache', '--yes');
  expect(JSON.parse(await retained('-o', 'json'))).toEqual({ items: [] });
  expect(await kubectl('delete', 'keystone', 'keystone', kubectlTimeoutFlag)).toContain('deleted');
  await sandbox.waitFor(
    'no workload uses the retained objects',
    async () => !/(Deployment|Pod|Job)\//.test(await retained()),
  );
  expect(await retained()).toMatch(/^Keystone\/keystone +Secret\/keystone-fernet-keys +88 B/m);
  expect(await retained('--delete', 'keystone/keystone')).toMatch(/error: .*--yes/);
  expect(await kubectl('get', 'secrets', '-o', 'name')).toContain('secret/keystone-fernet-keys');
  expect(await retained('--delete', 'keystone/keystone', '--yes')).not.toContain('error: ');
  expect(await kubectl('get', 'secrets', '-o', 'name')).not.toContain('keystone');
  expect(await kubectl('apply', '-f', 'samples/keystone.yaml')).toContain('created');
  await sandbox.waitForAllReady();
});

it('prints the logs of a service', async () => {
  expect(await plugin('logs', 'keystone')).toMatch(/^\[keystone-api-\S+\] The sandbox/m);
});

it('prints a support bundle', async () => {
  const output = await plugin('support-bundle');
  expect(output).toContain('$ kubectl openstack status -n openstack -o wide\n');
  expect(output).toMatch(/✓ Keystone\/keystone +Ready/);
  expect(output).toMatch(/\$ kubectl get events .*\n(.*\n)+.*keystone\/keystone/);
  expect(output).toMatch(/\$ kubectl logs -n openstack keystone-api-.*\n.*sandbox/);
  expect(output).not.toMatch(/the server could not|unknown (flag|command)/);
});

it('drains a node, restarts a rollout, and deletes all Pods', async () => {
  const [node = ''] = (await kubectl('get', 'nodes', '-o', 'jsonpath={.items[*].metadata.name}')).split(' ');
  expect(await kubectl('drain', node, '--ignore-daemonsets', '--delete-emptydir-data', kubectlTimeoutFlag)).toContain(
    'drained',
  );
  await sandbox.waitFor('an Event reports that Pods are unschedulable', async () =>
    (await kubectl('events')).includes('0/1 nodes are available: 1 node(s) were unschedulable.'),
  );
  expect(await kubectl('uncordon', node)).toContain('uncordoned');
  expect(await kubectl('rollout', 'restart', 'deployment/keystone-api')).toContain('restarted');
  expect(await kubectl('rollout', 'status', 'deployment/keystone-api', kubectlTimeoutFlag)).toContain(
    'successfully rolled out',
  );
  expect(await kubectl('delete', 'pods', '--all', kubectlTimeoutFlag)).toContain('deleted');
  await sandbox.waitForAllReady();
});
