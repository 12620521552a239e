// @module-tag slow
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { guestbook } from '../../examples/guestbook.ts';
import { redisBackup } from '../../examples/redis/backup.ts';
import { redis } from '../../examples/redis/redis.ts';
import { createTestCli } from '../../test/support/cli.ts';
import { visibleText } from '../../test/support/messages.ts';
import { startTestWebServer, type TestWebServer } from '../../test/support/web-server.ts';
import { runProgram } from '../tools/cli/program.ts';
import { Builtin, type KubeObject } from '../kube/object.ts';
import { createTestCluster, isReady, type TestCluster } from '../testing/test-cluster.ts';
import { loopbackAuthenticator } from '../tools/web/access/access.ts';
import { createProgram } from './cli.ts';

const kinds = [redis, redisBackup];
const openStackTerms =
  /.{0,40}(openstack|oscp|kolla|keystone|\bnova\b|mariadb|instance traffic|control plane|\bcloud\b).{0,40}/gi;
const folder = mkdtempSync(join(tmpdir(), 'library-cli-'));
let cluster: TestCluster;
let web: TestWebServer;

/** Runs a command, and checks that its output has no OpenStack term. */
async function run(...args: string[]): Promise<{ code: number; output: string }> {
  let output = '';
  const cli = createTestCli({ client: cluster.admin, clock: cluster.clock }, (text) => (output += text), { kinds });
  const code = await runProgram(createProgram(kinds), args, cli);
  expect(output.match(openStackTerms)).toBeNull();
  return { code, output };
}

function writeManifest(version: string): string {
  const file = join(folder, `${version}.json`);
  const manifest = {
    apiVersion: 'redis.example.com/v1',
    kind: 'Redis',
    metadata: { name: 'cache' },
    spec: { version },
  };
  writeFileSync(file, JSON.stringify(manifest));
  return file;
}

beforeAll(async () => {
  cluster = await createTestCluster({ kinds });
  const operator = await cluster.start();
  web = await startTestWebServer(cluster, operator.view, loopbackAuthenticator);
  await cluster.apply('Redis', 'cache', { version: '7.0' });
  await cluster.apply('RedisBackup', 'good', { redis: 'cache' });
  await cluster.apply('RedisBackup', 'orphan', { redis: 'missing' });
  const isDone = () =>
    isReady(cluster.cr('Redis', 'cache')) && cluster.cr('RedisBackup', 'good')?.status?.state === 'Succeeded';
  expect(await cluster.clock.advanceUntil(isDone, 600_000)).toBe(true);
  const spec = { holderIdentity: 'test', renewTime: new Date(cluster.clock.now()).toISOString().replace('Z', '000Z') };
  const metadata = { namespace: 'operator', name: 'redis-operator' };
  await cluster.admin.create(Builtin.Lease, { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec });
  return () => operator.kill();
});
afterAll(async () => {
  await web.close();
  rmSync(folder, { recursive: true });
});

describe('the command line of another operator', () => {
  it('has help without an OpenStack term for each command', async () => {
    const { output } = await run('--help');
    const commands = [...output.matchAll(/^ {2}([a-z]+) {2}/gm)].map(([, name = '']) => name);
    expect(commands).toEqual(expect.arrayContaining(['status', 'why', 'history', 'plan', 'ui', 'manifests', 'run']));
    for (const name of commands) expect((await run(name, '--help')).output).toContain(`Usage: redis-operator ${name}`);
  });

  it.each([
    { args: 'status redis/cache', code: 0, expected: /Redis\/cache +Ready/ },
    { args: 'why redisbackup/orphan', code: 1, expected: /Redis\/missing is not available/ },
    { args: 'history', code: 0, expected: /Redis\/cache +1 Deployment +Completed/ },
    { args: 'status -n operator', code: 1, expected: /No Redis resources found/ },
    { args: 'why a b c', code: 3, expected: /redis-operator why --help/ },
    { args: 'ui', code: 3, expected: /redis-operator manifests --image/ },
  ])('runs $args', async ({ args, code, expected }) => {
    expect(await run(...args.split(' '))).toEqual({ code, output: expect.stringMatching(expected) });
  });

  it.each([
    { source: 'the cluster', flags: () => [] },
    { source: 'a file', flags: () => ['--from', writeManifest('7.0')] },
  ])('plans an upgrade from $source, with the replicas first', async ({ flags }) => {
    const { code, output } = await run('plan', '-f', writeManifest('8.0'), ...flags());
    expect(code).toBe(2);
    expect(output).toMatch(/API downtime: +Redis\n[^]*Workloads:\n.*\n.*cache-replica.*\n.*cache-primary/);
  });

  it('prints manifests whose RBAC rules cover the managed objects', async () => {
    const { output } = await run('manifests', '--image', 'example.com/operator:1', '-n', 'system');
    const objects = parseAllDocuments(output).map((document) => document.toJS() as KubeObject);
    const find = (kind: string) => objects.find((object) => object.kind === kind);
    expect(objects.filter(({ kind }) => kind === 'CustomResourceDefinition')).toHaveLength(2);
    expect(find('ClusterRole')?.['rules']).toContainEqual(expect.objectContaining({ resources: ['configmaps'] }));
    expect(find('ClusterRoleBinding')).toMatchObject({ subjects: [{ name: 'redis-operator', namespace: 'system' }] });
    expect(find('Deployment')).toMatchObject({
      metadata: { namespace: 'system' },
      spec: { template: { spec: { containers: [{ image: 'example.com/operator:1' }] } } },
    });
  });
});

describe('the web UI of another operator', () => {
  it('has no OpenStack term and no empty page', async () => {
    const paths = new Set(['/', '/api/v1/openapi.json']);
    for (const path of paths) {
      const { status, text } = await web.request(path);
      expect({ path, status, terms: visibleText(text).match(openStackTerms) }).toEqual({
        path,
        status: 200,
        terms: null,
      });
      // The tabs of a resource can be empty for a good reason, such as a backup that has not started.
      if (!/^\/resources\/[^/]*backup/i.test(path)) expect(text, path).not.toContain('class="empty');
      for (const [, link = ''] of text.matchAll(/<a [^>]*href="(\/(?!api\/)[^"?#]*)/g)) paths.add(link);
    }
    expect([...paths]).toEqual(expect.arrayContaining(['/help', expect.stringMatching(/default\/cache\/whatif$/)]));
    expect((await web.request('/backups')).status).toBe(404);
  });

  it('explains how to create the first resource', async () => {
    const empty = await createTestCluster({ kinds: [guestbook] });
    const operator = await empty.start();
    await empty.clock.advanceUntil(() => operator.view.isSynced(), 60_000);
    const server = await startTestWebServer(empty, operator.view, loopbackAuthenticator);
    const text = visibleText((await server.request('/')).text);
    operator.kill();
    await server.close();
    expect(text).toContain('kubectl explain guestbooks.spec');
    expect(text.match(openStackTerms)).toBeNull();
  });
});
