import { describe, expect, it } from 'vitest';
import { guestbook } from '../../examples/guestbook.ts';
import { isReady, createTestCluster } from '../../test/support/test-cluster.ts';
import { mentioning, mentions } from '../../test/support/messages.ts';
import { ApiError } from '../kube/errors.ts';
import { Builtin, qualifiedResourceName } from '../kube/object.ts';
import { buildCrd } from '../tools/codegen/crd.ts';
import { kinds } from '../machines/index.ts';
import { openStackOperator } from '../machines/openstack/operator.ts';
import { findUnavailableCrds, logUnavailableCrds } from './crd-check.ts';
import { cacheSyncCheck } from './server/health-checks.ts';
import { createLogger } from './server/log.ts';

const memcached = kinds.find(({ declaration }) => declaration.kind === 'Memcached')!;
const name = qualifiedResourceName(memcached.type);

async function createClusterWithLog() {
  const cloud = await createTestCluster();
  const lines: { level: string; msg: string; reason?: string; err?: object }[] = [];
  const destination = { write: (line: string) => void lines.push(JSON.parse(line) as (typeof lines)[number]) };
  return { cloud, lines, log: createLogger({ clock: cloud.clock, destination }) };
}

describe('the CRD check at startup', () => {
  it('logs a warning with the install command for a missing CRD', async () => {
    const { cloud, lines, log } = await createClusterWithLog();
    await cloud.admin.delete(Builtin.CustomResourceDefinition, { name });
    await cloud.clock.advance(1000);
    const unavailable = await findUnavailableCrds(cloud.admin, kinds);
    expect(unavailable).toEqual({ missing: [name], terminating: [] });
    logUnavailableCrds(log, openStackOperator, unavailable);
    expect(lines).toMatchObject([{ level: 'warn', msg: mentioning(name, 'kubectl apply --server-side -k crds/') }]);
    cloud.world.stop();
  });

  it('recommends the manifests of an operator that declares no install command', async () => {
    const { cloud, lines, log } = await createClusterWithLog();
    logUnavailableCrds(log, guestbook.operator, { missing: ['a'], terminating: ['b'] });
    const watch = { type: guestbook.type, isSynced: false, isServed: false, lastActivityMs: () => 0 };
    const messages = [...lines.map(({ msg }) => msg), cacheSyncCheck(guestbook.operator, () => [watch])()];
    expect(messages).toEqual(Array(3).fill(expect.stringContaining('guestbook-operator manifests')));
    cloud.world.stop();
  });

  it('logs an error for a CRD that is being deleted', async () => {
    const { cloud, lines, log } = await createClusterWithLog();
    await cloud.apply('Memcached', 'memcached', {}, { finalizers: ['example.com/held'] });
    await cloud.admin.delete(Builtin.CustomResourceDefinition, { name });
    await cloud.clock.advance(1000);
    const unavailable = await findUnavailableCrds(cloud.admin, kinds);
    expect(unavailable).toEqual({ missing: [], terminating: [name] });
    logUnavailableCrds(log, openStackOperator, unavailable);
    expect(lines).toMatchObject([{ level: 'error', msg: expect.stringContaining(name) }]);
    cloud.world.stop();
  });

  it('assumes that unreadable CRDs are installed, and logs nothing when all are installed', async () => {
    const { cloud, lines, log } = await createClusterWithLog();
    const get = () => Promise.reject(new ApiError('Forbidden', 'no'));
    expect(await findUnavailableCrds({ ...cloud.admin, get }, kinds)).toEqual({ missing: [], terminating: [] });
    logUnavailableCrds(log, openStackOperator, await findUnavailableCrds(cloud.admin, kinds));
    expect(lines).toEqual([]);
    cloud.world.stop();
  });

  it('reports a missing CRD in the readiness check and one log line, and reconciles after it is installed', async () => {
    const { cloud, lines, log } = await createClusterWithLog();
    await cloud.admin.delete(Builtin.CustomResourceDefinition, { name });
    await cloud.clock.advance(1000);
    const operator = await cloud.start({ log });
    const readinessCheck = cacheSyncCheck(openStackOperator, () => operator.caches.reflectors);
    await cloud.clock.advance(200_000);
    expect(readinessCheck()).toMatch(mentions(name, 'kubectl apply --server-side -k crds/'));
    expect(lines.filter(({ reason }) => reason?.includes(name))).toHaveLength(1);
    expect(lines.filter(({ err }) => err !== undefined)).toEqual([]);
    await cloud.admin.create(Builtin.CustomResourceDefinition, buildCrd(memcached));
    await cloud.apply('Memcached', 'memcached');
    expect(await cloud.clock.advanceUntil(() => isReady(cloud.cr('Memcached', 'memcached')), 120_000)).toBe(true);
    expect(readinessCheck()).toBeUndefined();
    cloud.stop();
  });
});
