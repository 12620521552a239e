import pino from 'pino';
import { beforeEach, describe, expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import type { GetOptions, KubeClient } from '../../kube/client.ts';
import { ApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { etcdRestoreCheck } from '../server/health-checks.ts';
import { withVersionRegressionCheck, EtcdRestoreDetector } from './etcd-restore.ts';

const ref = { namespace: 'openstack', name: 'keystone' };

function secret(version: string): KubeObject {
  return { apiVersion: 'v1', kind: 'Secret', metadata: { ...ref, resourceVersion: version } };
}

describe('withVersionRegressionCheck', () => {
  const clientReturning = (version: string): KubeClient => {
    const respond = async (): Promise<KubeObject> => secret(version);
    return {
      get: respond,
      create: respond,
      apply: respond,
      replace: respond,
      mergePatch: respond,
    } as unknown as KubeClient;
  };
  const regressionsFor = async (
    cachedVersion: string | undefined,
    responseVersion: string,
    request: (client: KubeClient) => Promise<unknown>,
  ) => {
    const regressions: string[] = [];
    const client = withVersionRegressionCheck(
      clientReturning(responseVersion),
      () => (cachedVersion === undefined ? undefined : secret(cachedVersion)),
      (reason) => regressions.push(reason),
    );
    await request(client);
    return regressions;
  };

  it.each([
    { verb: 'get', request: (client: KubeClient) => client.get(Builtin.Secret, ref) },
    { verb: 'create', request: (client: KubeClient) => client.create(Builtin.Secret, secret('1')) },
    { verb: 'apply', request: (client: KubeClient) => client.apply(Builtin.Secret, secret('1')) },
    { verb: 'replace', request: (client: KubeClient) => client.replace(Builtin.Secret, secret('1')) },
    { verb: 'mergePatch', request: (client: KubeClient) => client.mergePatch(Builtin.Secret, ref, {}) },
  ])('reports an etcd restore when the response to $verb is older than the cached version', async ({ request }) => {
    expect(await regressionsFor('100', '99', request)).toEqual([mentioning('secrets', 'openstack/keystone', 99, 100)]);
    expect(await regressionsFor('99', '100', request)).toEqual([]);
    expect(await regressionsFor('99', '99', request)).toEqual([]);
    expect(await regressionsFor(undefined, '99', request)).toEqual([]);
  });

  it('compares with the version that was cached when the request started, not when the response arrived', async () => {
    let cachedVersion = '5';
    const slow = {
      get: async () => {
        cachedVersion = '9';
        return secret('6');
      },
    } as unknown as KubeClient;
    const regressions: string[] = [];
    await withVersionRegressionCheck(
      slow,
      () => secret(cachedVersion),
      (reason) => regressions.push(reason),
    ).get(Builtin.Secret, ref);
    expect(regressions).toEqual([]);
  });
});

describe('EtcdRestoreDetector', () => {
  let clock: VirtualClock;
  let lines: string[];
  let lists: number;
  let recoveries: number;
  let detections: number;
  /**
   * The fake API server's response for the test object. `cached` is the resourceVersion in the watch cache, and `live`
   * is the one in etcd. An `ApiError` makes every read fail.
   */
  let server: { cached: string; live: string | undefined } | ApiError;
  let abort: AbortController;
  let detector: EtcdRestoreDetector;
  const regression = { type: Builtin.Secret, ref };

  beforeEach(() => {
    clock = new VirtualClock();
    [lines, lists, recoveries, detections] = [[], 0, 0, 0];
    server = { cached: '50', live: '50' };
    abort = new AbortController();
    const client = {
      get: async (_type: unknown, _ref: unknown, { allowStale }: GetOptions) => {
        if (server instanceof ApiError) throw server;
        const version = allowStale === true ? server.cached : server.live;
        if (version === undefined) throw new ApiError('NotFound', 'no such Secret');
        return secret(version);
      },
    } as unknown as KubeClient;
    detector = new EtcdRestoreDetector({
      client,
      clock,
      log: pino({ base: null, timestamp: false }, { write: (line: string) => void lines.push(line) }),
      signal: abort.signal,
      relist: async () => {
        lists += 1;
      },
      onDetected: () => (detections += 1),
      onRecovered: () => (recoveries += 1),
    });
  });

  const logged = (level: 'warn' | 'error') =>
    lines
      .map((line) => JSON.parse(line) as { level: number })
      .filter((line) => line.level === pino.levels.values[level]);

  it('relists once and then allows reconciles', async () => {
    expect(await detector.waitUntilConsistent()).toBe(true);
    detector.reportRegression('first regression', regression);
    detector.reportRegression('second regression', regression);
    let isConsistent: boolean | undefined;
    void detector.waitUntilConsistent().then((result) => (isConsistent = result));
    expect(detector.problem).toContain('first regression');
    expect(detector.problem).not.toContain('kube-apiserver');
    expect(etcdRestoreCheck({ restoreDetector: detector })()).toBe(detector.problem);
    await clock.advance(0);
    expect([isConsistent, lists, detections, recoveries]).toEqual([true, 1, 1, 1]);
    expect(detector.problem).toBeUndefined();
    expect(logged('warn')).toMatchObject([{ cause: 'first regression' }]);
  });

  it('blocks reconciles and requests a restart while the API server serves a stale cache', async () => {
    server = { cached: '90', live: '50' };
    detector.reportRegression('the Lease is older', regression);
    let isConsistent: boolean | undefined;
    void detector.waitUntilConsistent().then((result) => (isConsistent = result));
    await clock.advance(600_000);
    expect([isConsistent, lists]).toEqual([undefined, 0]);
    expect(detector.problem).toContain('kube-apiserver');
    expect(logged('error')).toMatchObject([{ msg: detector.problem }]);
    server = { cached: '51', live: '51' };
    await clock.advance(15_000);
    expect([isConsistent, lists, detector.problem]).toEqual([true, 1, undefined]);
  });

  it('waits for an API server that is restarting', async () => {
    server = new ApiError('Network', 'refused');
    detector.reportRegression('the Lease is older', regression);
    await clock.advance(300_000);
    expect([lists, logged('error')]).toEqual([0, []]);
    server = { cached: '40', live: '50' };
    await clock.advance(1_000);
    expect([lists, detector.problem]).toEqual([1, undefined]);
  });

  it('resolves waiters with false when it stops', async () => {
    server = new ApiError('Network', 'refused');
    detector.reportRegression('the Lease is older', regression);
    const waiting = detector.waitUntilConsistent();
    detector.stop();
    expect(await waiting).toBe(false);
    expect(await detector.waitUntilConsistent()).toBe(false);
  });

  it('handles a second restore', async () => {
    detector.reportRegression('once');
    await clock.advance(0);
    detector.reportRegression('twice');
    await clock.advance(0);
    expect([lists, detections, recoveries]).toEqual([2, 2, 2]);
  });
});
