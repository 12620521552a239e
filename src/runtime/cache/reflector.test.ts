import { beforeEach, describe, expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import type { KubeClient, KubeList, ListOptions, WatchEvent, WatchOptions } from '../../kube/client.ts';
import { ApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject, type ResourceType } from '../../kube/object.ts';
import { sleep } from '../../kube/clock.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { Reflector } from './reflector.ts';
import { Store } from './store.ts';

let clock: VirtualClock;
let store: Store;
let errors: unknown[];
let lists: ListOptions[];
let watches: (WatchOptions & { at: number })[];
let abort: AbortController;
let regressions: string[];

beforeEach(() => {
  clock = new VirtualClock();
  store = new Store();
  errors = [];
  lists = [];
  watches = [];
  regressions = [];
  abort = new AbortController();
});

function pod(name: string, version: number): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'ns', uid: name, resourceVersion: `${version}` },
  };
}

const page = (version: number, items: KubeObject[] = [], next = ''): KubeList => ({
  metadata: { resourceVersion: `${version}`, continue: next },
  items,
});

const added = (name: string, version: number): WatchEvent => ({ type: 'ADDED', object: pod(name, version) });

/**
 * The steps of one fake watch. A number waits that many milliseconds, an event is delivered, and an error is thrown.
 * `open` keeps the watch open. Without it, the watch closes after the last step.
 */
type WatchScript = (number | WatchEvent | Error | 'open')[];

/**
 * Creates a reflector with a fake client. Each list or watch call uses the next entry of its script, and the last entry
 * repeats.
 */
function createReflector(
  listScript: (KubeList | Error)[],
  watchScript: WatchScript[],
  fraction = 0.5,
  type: ResourceType = Builtin.Pod,
): Reflector {
  const client = {
    async list(_type: unknown, options: ListOptions) {
      lists.push(options);
      const response = listScript[Math.min(lists.length, listScript.length) - 1]!;
      if (response instanceof Error) throw response;
      return response;
    },
    async *watch(_type: unknown, options: WatchOptions) {
      watches.push({ ...options, at: clock.monotonic() });
      for (const step of watchScript[Math.min(watches.length, watchScript.length) - 1]!) {
        if (step instanceof Error) throw step;
        if (step === 'open') await sleep(clock, 10_000_000, options.signal);
        else if (typeof step === 'number') await sleep(clock, step, options.signal);
        else yield step;
        if (options.signal?.aborted === true) return;
      }
    },
  } as unknown as KubeClient;
  const random = { bytes: () => new Uint8Array(), fraction: () => fraction };
  return new Reflector({
    client,
    clock,
    random,
    store,
    type,
    namespace: 'ns',
    labelSelector: 'a=b',
    onError: (error) => errors.push(error),
    onVersionRegression: (reason) => regressions.push(reason),
  });
}

async function runFor(ms: number, ...scripts: Parameters<typeof createReflector>): Promise<Reflector> {
  const reflector = createReflector(...scripts);
  void reflector.start(abort.signal);
  await clock.advance(ms);
  return reflector;
}

const names = () => store.list().map((object) => object.metadata.name);
const watchStartTimes = () => watches.map((watch) => watch.at);

describe('Reflector', () => {
  it('lists page by page, syncs after the last page and watches from the version of the list', async () => {
    const reflector = createReflector(
      [page(10, [pod('a', 1)], 'more'), page(10, [pod('b', 2)])],
      [[added('c', 11), 'open']],
    );
    let isSynced = false;
    void reflector.synced.then(() => (isSynced = true));
    void reflector.start(abort.signal);
    await clock.advance(0);

    expect(names()).toEqual(['a', 'b', 'c']);
    expect([isSynced, reflector.isSynced]).toEqual([true, true]);
    expect(lists).toMatchObject([
      { namespace: 'ns', labelSelector: 'a=b', limit: 100 },
      { limit: 200, continue: 'more' },
    ]);
    expect(lists[0]).not.toHaveProperty('continue');
    expect(watches).toMatchObject([{ namespace: 'ns', labelSelector: 'a=b', resourceVersion: '10' }]);
    expect(reflector.stats).toEqual({ lists: 1, watches: 1, events: 1, errors: 0 });
  });

  it.each([
    { fraction: 0, seconds: 300 },
    { fraction: 0.999999, seconds: 600 },
  ])(
    'requests a watch timeout of 5 to 10 minutes: $seconds s for the random value $fraction',
    async ({ fraction, seconds }) => {
      await runFor(0, [page(1)], [['open']], fraction);
      expect(watches[0]?.timeoutSeconds).toBe(seconds);
    },
  );

  it('resumes a closed watch from the last event or bookmark after listing one object, without an error or a gap', async () => {
    const deleted: WatchEvent = { type: 'DELETED', object: pod('a', 12) };
    const closed: WatchScript = [added('a', 11), deleted, 5_000, { type: 'BOOKMARK', resourceVersion: '30' }];
    const reflector = await runFor(5_000, [page(10), page(30)], [closed, ['open']]);

    expect(names()).toEqual([]);
    expect(watches.map((watch) => [watch.at, watch.resourceVersion])).toEqual([
      [0, '10'],
      [5_000, '30'],
    ]);
    expect(lists.map(({ limit }) => limit)).toEqual([100, 1]);
    expect(reflector.stats).toEqual({ lists: 1, watches: 2, events: 2, errors: 0 });
  });

  it('relists and reports the error when its resourceVersion has expired', async () => {
    const expired = new ApiError('Expired', 'too old');
    await runFor(2_000, [page(10, [pod('a', 1)]), page(50, [pod('b', 40)])], [[2_000, expired], ['open']]);

    expect(names()).toEqual(['b']);
    expect(watches.at(-1)?.resourceVersion).toBe('50');
    expect(errors).toEqual([expired]);
  });

  it('treats a missing optional type as empty until the type is served', async () => {
    const unknown = new ApiError('NotFound', 'the server could not find the requested resource');
    const script = [page(10, [pod('a', 1)]), unknown, unknown, unknown, page(20, [pod('b', 20)])];
    const reflector = await runFor(1_000, script, [[unknown], ['open']], 0.5, { ...Builtin.Pod, isOptional: true });
    expect([names(), reflector.isServed, reflector.isSynced]).toEqual([[], false, true]);
    await reflector.relist(0);
    await clock.advance(60_000);
    expect([names(), reflector.isServed]).toEqual([['b'], true]);
    expect(errors).toEqual([]);
  });

  it('restarts the list when the continue token has expired', async () => {
    const expired = new ApiError('Expired', 'continue token too old');
    const reflector = await runFor(
      800,
      [page(10, [pod('a', 1)], 'more'), expired, page(20, [pod('b', 2)])],
      [['open']],
    );
    expect(lists[2]).not.toHaveProperty('continue');
    expect(names()).toEqual(['b']);
    expect(reflector.isSynced).toBe(true);
  });

  it('reports every kind of failure and keeps retrying', async () => {
    const failures = [new ApiError('Network', 'reset'), new ApiError('Forbidden', 'no'), new TypeError('a bug')];
    const reflector = await runFor(10_000, [...failures, page(1, [pod('a', 1)])], [['open']]);
    expect(errors).toEqual(failures);
    expect(reflector.stats.errors).toBe(3);
    expect(names()).toEqual(['a']);
  });
});

describe('Reflector, without bookmarks', () => {
  it('resumes an idle watch without an error or a full list, and shortens it until an event arrives', async () => {
    await runFor(300_000, [page(10), page(11)], [['open'], [80_000], [80_000], [5_000, added('a', 11)], ['open']]);
    expect(watches.map(({ timeoutSeconds }) => timeoutSeconds)).toEqual([450, 80, 80, 80, 450]);
    expect(lists.map(({ limit }) => limit)).toEqual([100, 1, 1, 1, 1]);
    expect([names(), errors]).toEqual([['a'], []]);
  });

  it('reports an error and relists if the end of the shortened watch does not arrive either', async () => {
    await runFor(180_000, [page(10), page(11, [pod('a', 11)])], [['open']]);
    expect(errors).toMatchObject([{ reason: 'Network' }]);
    expect(names()).toEqual(['a']);
  });
});

describe('Reflector, after a possible etcd restore', () => {
  it.each([
    { description: 'fails', script: [5_000, new ApiError('Network', 'reset')] satisfies WatchScript, at: 5_000 },
    { description: 'stays idle', script: ['open'] satisfies WatchScript, at: 90_000 },
  ])(
    'relists after a watch that $description, because a watch from a future version never delivers events',
    async (testCase) => {
      await runFor(testCase.at, [page(10, [pod('undone', 9)]), page(4, [pod('a', 3)])], [testCase.script, ['open']]);
      expect(names()).toEqual(['a']);
      expect(watches.map(({ resourceVersion }) => resourceVersion)).toEqual(['10', '4']);
      expect(regressions).toEqual([mentioning('pods', 4, 10)]);
    },
  );

  it('relists after a closed watch if the server reports an older resourceVersion', async () => {
    const closed: WatchScript = [5_000, { type: 'BOOKMARK', resourceVersion: '30' }];
    await runFor(5_000, [page(10, [pod('undone', 9)]), page(20), page(20, [pod('a', 3)])], [closed, ['open']]);
    expect(lists.map(({ limit }) => limit)).toEqual([100, 1, 200]);
    expect(names()).toEqual(['a']);
    expect(watches.at(-1)?.resourceVersion).toBe('20');
    expect(regressions).toEqual([mentioning('pods', 20, 30)]);
  });

  it('relists immediately when invalidated, even during a backoff, and resolves when the list is complete', async () => {
    const refused = new ApiError('Network', 'refused');
    const reflector = createReflector(
      [page(10, [pod('undone', 9)]), refused, refused, refused, refused, refused, page(4, [pod('a', 3)])],
      [[refused], ['open']],
      1,
    );
    void reflector.start(abort.signal);
    // Advance until five lists have been sent and the reflector is in a long (12.8 s) backoff.
    await clock.advance(12_100);
    expect(lists).toHaveLength(5);
    let isDone = false;
    void reflector.invalidateAndRelist().then(() => (isDone = true));
    await clock.advance(0);
    expect([lists.length, isDone]).toEqual([6, false]);
    await clock.advance(800);
    expect([lists.length, isDone, names()]).toEqual([7, true, ['a']]);
    void reflector.invalidateAndRelist();
    await clock.advance(0);
    expect([lists.length, watches.length]).toEqual([8, 3]);
    expect(errors).toHaveLength(6);
  });

  it('resolves pending relists when it stops', async () => {
    const reflector = await runFor(0, [page(10), new ApiError('Network', 'refused')], [['open']]);
    const [one, other] = [reflector.invalidateAndRelist(), reflector.relist(-1)];
    await clock.advance(0);
    abort.abort();
    await Promise.all([one, other, reflector.invalidateAndRelist()]);
    expect(names()).toEqual([]);
  });
});

describe('Reflector, back-off', () => {
  it('doubles the backoff after each failure, up to 30 s', async () => {
    const refused = new ApiError('Network', 'refused');
    await runFor(120_000, [page(1)], [[refused]], 1);
    expect(watchStartTimes().slice(0, 8)).toEqual([0, 800, 2_400, 5_600, 12_000, 24_800, 50_400, 80_400]);
  });

  it('takes the jitter from the injected random source', async () => {
    await runFor(1_200, [page(1)], [[new ApiError('Network', 'refused')]], 0);
    expect(watchStartTimes()).toEqual([0, 400, 1_200]);
  });

  it('backs off from a server that sends one event and closes the watch', async () => {
    await runFor(60_000, [page(1)], [[added('a', 5)]], 1);
    expect(watchStartTimes()).toEqual([0, 800, 2_400, 5_600, 12_000, 24_800, 50_400]);
  });

  it('leaves no gap when a proxy repeatedly cuts a working watch', async () => {
    await runFor(200_000, [page(1)], [[50_000, new ApiError('Network', 'cut')]], 1);
    expect(watchStartTimes()).toEqual([0, 50_000, 100_000, 150_000, 200_000]);
  });

  it('resets the backoff after a stable minute', async () => {
    const cut = new ApiError('Network', 'cut');
    await runFor(120_000, [page(1)], [[cut], [cut], [cut], [60_000, cut], [cut], ['open']], 1);
    expect(watchStartTimes()).toEqual([0, 800, 2_400, 5_600, 65_600, 67_200]);
  });

  it('honors Retry-After', async () => {
    const busy = new ApiError('TooManyRequests', 'busy', { retryAfterMs: 7_000 });
    await runFor(30_000, [page(1)], [[busy], ['open']]);
    expect(watchStartTimes()).toEqual([0, 7_000]);
  });
});

describe('Reflector, health', () => {
  it('reconnects after 90 s without data, and reports an error after another 90 s', async () => {
    const reflector = await runFor(149_999, [page(1)], [[60_000, added('a', 5), 'open'], ['open']]);
    expect(watches).toHaveLength(1);
    expect(reflector.lastActivityMs()).toBe(89_999);
    await clock.advance(1);
    expect(watchStartTimes()).toEqual([0, 150_000]);
    expect(errors).toEqual([]);
    await clock.advance(90_000);
    expect(errors).toMatchObject([{ reason: 'Network', message: mentioning('pods', 90) }]);
  });

  it('stops immediately when its signal aborts between the list and the watch', async () => {
    const reflector = createReflector([page(1, [pod('a', 1)])], [['open']]);
    store.onChange(() => queueMicrotask(() => abort.abort()));
    let isStopped = false;
    void reflector.start(abort.signal).then(() => (isStopped = true));
    await clock.advance(1000);
    expect(isStopped).toBe(true);
  });

  it('is kept alive by bookmarks', async () => {
    const minute = [60_000, { type: 'BOOKMARK', resourceVersion: '9' } as const];
    await runFor(230_000, [page(1)], [[...minute, ...minute, ...minute, ...minute]]);
    expect(watches).toHaveLength(1);
    expect(errors).toEqual([]);
  });

  it('does not count failed attempts as activity', async () => {
    const refused = new ApiError('Network', 'refused');
    const reflector = createReflector([page(1), refused], [[refused]]);
    expect(reflector.lastActivityMs()).toBe(Infinity);
    void reflector.start(abort.signal);
    await clock.advance(100_000);
    expect(lists.length).toBeGreaterThan(3);
    expect(reflector.lastActivityMs()).toBe(100_000);
  });

  it.each([
    { where: 'in a watch', script: ['open'] satisfies WatchScript, ms: 10 },
    { where: 'in its back-off', script: [new ApiError('Network', 'x')] satisfies WatchScript, ms: 10 },
  ])('stops without an error or another request when its signal aborts $where', async ({ script, ms }) => {
    const reflector = createReflector([page(1)], [script]);
    let isStopped = false;
    void reflector.start(abort.signal).then(() => (isStopped = true));
    await clock.advance(ms);
    const before = errors.length;
    abort.abort();
    await clock.advance(0);
    expect(isStopped).toBe(true);
    await clock.advance(100_000);
    expect([watches.length, errors.length]).toEqual([1, before]);
  });
});
