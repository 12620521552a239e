import pino from 'pino';
import { beforeEach, describe, expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import type { GetOptions, KubeClient } from '../../kube/client.ts';
import { ApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { nothingIsUndone } from '../serving/checks.ts';
import { comparing, Rewind } from './rewind.ts';

const ref = { namespace: 'openstack', name: 'keystone' };

function secret(version: string): KubeObject {
  return { apiVersion: 'v1', kind: 'Secret', metadata: { ...ref, resourceVersion: version } };
}

describe('An answer of the API server', () => {
  const answering = (version: string): KubeClient => {
    const answer = async (): Promise<KubeObject> => secret(version);
    return {
      get: answer,
      create: answer,
      apply: answer,
      replace: answer,
      mergePatch: answer,
    } as unknown as KubeClient;
  };
  const told = async (known: string | undefined, answered: string, ask: (client: KubeClient) => Promise<unknown>) => {
    const notices: string[] = [];
    const client = comparing(
      answering(answered),
      () => (known === undefined ? undefined : secret(known)),
      (why) => notices.push(why),
    );
    await ask(client);
    return notices;
  };

  it.each([
    { verb: 'get', ask: (client: KubeClient) => client.get(Builtin.Secret, ref) },
    { verb: 'create', ask: (client: KubeClient) => client.create(Builtin.Secret, secret('1')) },
    { verb: 'apply', ask: (client: KubeClient) => client.apply(Builtin.Secret, secret('1')) },
    { verb: 'replace', ask: (client: KubeClient) => client.replace(Builtin.Secret, secret('1')) },
    { verb: 'mergePatch', ask: (client: KubeClient) => client.mergePatch(Builtin.Secret, ref, {}) },
  ])('to $verb proves that etcd went back when it is older than what was known', async ({ ask }) => {
    expect(await told('100', '99', ask)).toEqual([mentioning('secrets', 'openstack/keystone', 99, 100)]);
    expect(await told('99', '100', ask)).toEqual([]);
    expect(await told('99', '99', ask)).toEqual([]);
    expect(await told(undefined, '99', ask)).toEqual([]);
  });

  it('is compared with what was known when it was asked for, not when it came', async () => {
    let known = '5';
    const slow = {
      get: async () => {
        known = '9';
        return secret('6');
      },
    } as unknown as KubeClient;
    const notices: string[] = [];
    await comparing(
      slow,
      () => secret(known),
      (why) => notices.push(why),
    ).get(Builtin.Secret, ref);
    expect(notices).toEqual([]);
  });
});

describe('What is known, once etcd was put back', () => {
  let clock: VirtualClock;
  let lines: string[];
  let lists: number;
  let mended: number;
  let noticed: number;
  /** Of what proved it: the version in the API server's cache and in etcd, or an error. */
  let server: { cached: string; live: string | undefined } | ApiError;
  let abort: AbortController;
  let rewind: Rewind;
  const about = { type: Builtin.Secret, ref };

  beforeEach(() => {
    clock = new VirtualClock();
    [lines, lists, mended, noticed] = [[], 0, 0, 0];
    server = { cached: '50', live: '50' };
    abort = new AbortController();
    const client = {
      get: async (_type: unknown, _ref: unknown, { isCached }: GetOptions) => {
        if (server instanceof ApiError) throw server;
        const version = isCached === true ? server.cached : server.live;
        if (version === undefined) throw new ApiError('NotFound', 'no such Secret');
        return secret(version);
      },
    } as unknown as KubeClient;
    rewind = new Rewind({
      client,
      clock,
      log: pino({ base: null, timestamp: false }, { write: (line: string) => void lines.push(line) }),
      signal: abort.signal,
      relist: async () => {
        lists += 1;
      },
      onNoticed: () => (noticed += 1),
      onMended: () => (mended += 1),
    });
  });

  const logged = (level: 'warn' | 'error') =>
    lines
      .map((line) => JSON.parse(line) as { level: number })
      .filter((line) => line.level === pino.levels.values[level]);

  it('is listed anew once, and may be acted on then', async () => {
    expect(await rewind.settled()).toBe(true);
    rewind.notice('first proof', about);
    rewind.notice('another proof of the same', about);
    let isSettled: boolean | undefined;
    void rewind.settled().then((is) => (isSettled = is));
    expect(rewind.problem).toContain('first proof');
    expect(rewind.problem).not.toContain('kube-apiserver');
    expect(nothingIsUndone({ rewind })()).toBe(rewind.problem);
    await clock.advance(0);
    expect([isSettled, lists, noticed, mended]).toEqual([true, 1, 1, 1]);
    expect(rewind.problem).toBeUndefined();
    expect(logged('warn')).toMatchObject([{ cause: 'first proof' }]);
  });

  it('is not acted on while the API server lists what was undone, and a person is told what to do', async () => {
    server = { cached: '90', live: '50' };
    rewind.notice('the Lease is older', about);
    let isSettled: boolean | undefined;
    void rewind.settled().then((is) => (isSettled = is));
    await clock.advance(600_000);
    expect([isSettled, lists]).toEqual([undefined, 0]);
    expect(rewind.problem).toContain('kube-apiserver');
    expect(logged('error')).toMatchObject([{ msg: rewind.problem }]);
    server = { cached: '51', live: '51' };
    await clock.advance(15_000);
    expect([isSettled, lists, rewind.problem]).toEqual([true, 1, undefined]);
  });

  it('waits for an API server that is being started anew', async () => {
    server = new ApiError('Network', 'refused');
    rewind.notice('the Lease is older', about);
    await clock.advance(300_000);
    expect([lists, logged('error')]).toEqual([0, []]);
    server = { cached: '40', live: '50' };
    await clock.advance(1_000);
    expect([lists, rewind.problem]).toEqual([1, undefined]);
  });

  it('tells those who wait that this process ends', async () => {
    server = new ApiError('Network', 'refused');
    rewind.notice('the Lease is older', about);
    const waiting = rewind.settled();
    rewind.end();
    expect(await waiting).toBe(false);
    expect(await rewind.settled()).toBe(false);
  });

  it('can be undone a second time', async () => {
    rewind.notice('once');
    await clock.advance(0);
    rewind.notice('twice');
    await clock.advance(0);
    expect([lists, noticed, mended]).toEqual([2, 2, 2]);
  });
});
