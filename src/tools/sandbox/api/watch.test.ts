import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { WatchEvent, WatchOptions } from '../../../kube/client.ts';
import { Builtin } from '../../../kube/object.ts';
import { buildDeployment, buildObject, buildSecret, createTestApi, createTestCluster } from '../test-fixtures.ts';
import type { SandboxApi } from './api.ts';
import { createSandboxClient, type SandboxClientOptions } from './client.ts';

function createWatchHarness(options: Partial<WatchOptions> = {}, clientOptions: SandboxClientOptions = {}) {
  const { api, clock } = createTestApi();
  const seen: string[] = [];
  const state: { error?: unknown; ended: boolean } = { ended: false };
  const describeEvent = (event: WatchEvent): string =>
    event.type === 'BOOKMARK' ? `BOOKMARK ${event.resourceVersion}` : `${event.type} ${event.object.metadata.name}`;
  const start = async (): Promise<void> => {
    const watchOptions = { resourceVersion: String(api.store.version), ...options };
    try {
      for await (const event of createSandboxClient(api, clientOptions).watch(Builtin.Secret, watchOptions))
        seen.push(describeEvent(event));
    } catch (error) {
      state.error = error;
    }
    state.ended = true;
  };
  return { api, clock, seen, state, start };
}

async function collectEvents(api: SandboxApi, resourceVersion: string, names: string[] = []): Promise<void> {
  for await (const event of createSandboxClient(api).watch(Builtin.Secret, { resourceVersion })) {
    if (event.type !== 'BOOKMARK') names.push(`${event.type} ${event.object.metadata.name}`);
  }
}

function startCollecting(api: SandboxApi, resourceVersion: string): string[] {
  const names: string[] = [];
  void collectEvents(api, resourceVersion, names);
  return names;
}

const relabel = (label: string) => (live: ReturnType<typeof buildSecret>) => ({
  ...live,
  metadata: { ...live.metadata, labels: { app: label } },
});

describe('watch after an API server snapshot is restored', () => {
  it('disconnects, and sends nothing from a future version until that version is reached', async () => {
    const { api, clock, seen, state, start } = createWatchHarness();
    api.create(Builtin.Secret, buildSecret('kept'));
    const snapshot = api.snapshot();
    void start();
    await clock.advance(0);
    api.create(Builtin.Secret, buildSecret('undone'));
    await clock.advance(0);
    const versionBeforeRestore = String(api.store.version);
    api.restore(snapshot);
    await clock.advance(0);
    expect(state).toMatchObject({ ended: true, error: { reason: 'Network' } });
    expect(api.list(Builtin.Secret)).toMatchObject({
      metadata: { resourceVersion: String(snapshot.store.version) },
      items: [{ metadata: { name: 'kept' } }],
    });

    const fromFutureVersion = startCollecting(api, versionBeforeRestore);
    const fromRestoredVersion = startCollecting(api, String(snapshot.store.version));
    await clock.advance(120_000);
    api.create(Builtin.Secret, buildSecret('first'));
    api.create(Builtin.Secret, buildSecret('second'));
    await clock.advance(120_000);
    expect([seen, fromFutureVersion, fromRestoredVersion]).toEqual([
      ['ADDED undone'],
      ['ADDED second'],
      ['ADDED first', 'ADDED second'],
    ]);
    await expect(collectEvents(api, String(snapshot.store.version - 1))).rejects.toMatchObject({ reason: 'Expired' });
  });

  it('lets the controllers continue from the restored state', async () => {
    const { api, clock, stop } = createTestCluster();
    api.create(Builtin.Deployment, buildDeployment('web'));
    await clock.advance(5_000);
    const snapshot = api.snapshot();
    api.mergePatch(Builtin.Deployment, { name: 'web', namespace: 'default' }, { spec: { replicas: 3 } });
    api.create(Builtin.Deployment, buildDeployment('undone'));
    await clock.advance(5_000);
    expect(api.list(Builtin.Pod).items).toHaveLength(4);
    api.restore(snapshot);
    await clock.advance(5_000);
    expect(api.list(Builtin.Pod).items).toHaveLength(1);
    api.mergePatch(Builtin.Deployment, { name: 'web', namespace: 'default' }, { spec: { replicas: 2 } });
    await clock.advance(5_000);
    expect(api.get(Builtin.Deployment, { name: 'web', namespace: 'default' })).toMatchObject({
      status: { readyReplicas: 2 },
    });
    stop();
  });
});

describe('watch', () => {
  it('sends only events of its type that follow its start version', async () => {
    const { api, clock, seen, start } = createWatchHarness();
    api.create(Builtin.Secret, buildSecret('before'));
    void start();
    await clock.advance(0);
    api.create(Builtin.Secret, buildSecret('a'));
    api.create(Builtin.ConfigMap, buildObject(Builtin.ConfigMap, 'a'));
    api.mergePatch(Builtin.Secret, { name: 'a', namespace: 'default' }, { data: { password: 'eA==' } });
    api.delete(Builtin.Secret, { name: 'a', namespace: 'default' });
    await clock.advance(0);
    expect(seen).toEqual(['ADDED a', 'MODIFIED a', 'DELETED a']);
  });

  it('replays from an older version', async () => {
    const { api, clock, seen, start } = createWatchHarness({ resourceVersion: '2' });
    api.create(Builtin.Secret, buildSecret('a'));
    api.create(Builtin.Secret, buildSecret('b'));
    void start();
    await clock.advance(0);
    expect(seen).toEqual(['ADDED a', 'ADDED b']);
  });

  it('fails with Expired after the history is compacted', async () => {
    const { api, clock, state, start } = createWatchHarness({ resourceVersion: '2' });
    api.create(Builtin.Secret, buildSecret('a'));
    api.compact();
    void start();
    await clock.advance(0);
    expect(state.error).toMatchObject({ reason: 'Expired', code: 410 });
  });

  it('fails with Expired when the history has overflowed', async () => {
    const { api } = createTestApi({ historyLength: 5 });
    for (let i = 0; i < 20; i++) api.create(Builtin.Secret, buildSecret(`s-${i}`));
    await expect(
      createSandboxClient(api).watch(Builtin.Secret, { resourceVersion: '3' })[Symbol.asyncIterator]().next(),
    ).rejects.toMatchObject({
      reason: 'Expired',
    });
  });

  it('shows an object that leaves the selector as deleted and one that enters as added', async () => {
    const { api, clock, seen, start } = createWatchHarness({ labelSelector: 'app=nova' });
    api.create(Builtin.Secret, buildSecret('a'));
    void start();
    await clock.advance(0);
    const ref = { name: 'a', namespace: 'default' };
    for (const label of ['glance', 'nova', 'nova', 'glance', 'swift']) api.update(Builtin.Secret, ref, relabel(label));
    await clock.advance(0);
    expect(seen).toEqual(['ADDED a', 'DELETED a']);
  });

  it('delivers delayed events in order', async () => {
    const lags = [50, 10, 0];
    const { api, clock, seen, start } = createWatchHarness({}, { watchLagMs: () => lags.shift() ?? 0 });
    void start();
    await clock.advance(0);
    for (const name of ['a', 'b', 'c']) api.create(Builtin.Secret, buildSecret(name));
    await clock.advance(49);
    expect(seen).toEqual([]);
    await clock.advance(1);
    expect(seen).toEqual(['ADDED a', 'ADDED b', 'ADDED c']);
  });

  it('sends a bookmark periodically and before it times out', async () => {
    const { api, clock, seen, state, start } = createWatchHarness({ timeoutSeconds: 90 });
    void start();
    await clock.advance(0);
    api.create(Builtin.ConfigMap, buildObject(Builtin.ConfigMap, 'a'));
    await clock.advance(60_000);
    expect(seen).toEqual([`BOOKMARK ${api.store.version}`]);
    api.create(Builtin.ConfigMap, buildObject(Builtin.ConfigMap, 'b'));
    await clock.advance(30_000);
    expect(seen.at(-1)).toBe(`BOOKMARK ${api.store.version}`);
    expect(state).toEqual({ ended: true });
  });

  it('sends bookmarks while the cluster is idle', async () => {
    const { api, clock, seen, start } = createWatchHarness({ timeoutSeconds: 600 });
    void start();
    await clock.advance(120_000);
    expect(seen).toEqual([`BOOKMARK ${api.store.version}`, `BOOKMARK ${api.store.version}`]);
  });

  it('closes immediately when aborted and leaves no timers', async () => {
    const abort = new AbortController();
    const { api, clock, seen, state, start } = createWatchHarness(
      { signal: abort.signal, timeoutSeconds: 600 },
      { watchLagMs: 5 },
    );
    void start();
    await clock.advance(0);
    api.create(Builtin.Secret, buildSecret('a'));
    abort.abort();
    expect(await clock.advanceUntil(() => false)).toBe(false);
    expect({ seen, state, at: clock.monotonic() }).toEqual({ seen: [], state: { ended: true }, at: 0 });
  });

  it('keeps a cache built from its events equal to a fresh list', async () => {
    const step = fc.record({
      name: fc.constantFrom('a', 'b', 'c'),
      label: fc.constantFrom('nova', 'glance'),
      operation: fc.constantFrom('write', 'delete'),
      waitMs: fc.nat(20),
    });
    await fc.assert(
      fc.property(fc.array(step), fc.array(fc.nat(30)), async (steps, lags) => {
        const { api, clock } = createTestApi();
        const cache = new Map<string, unknown>();
        const abort = new AbortController();
        const options = { resourceVersion: String(api.store.version), labelSelector: 'app=nova', signal: abort.signal };
        const client = createSandboxClient(api, { watchLagMs: () => lags.pop() ?? 0 });
        const watchDone = (async () => {
          for await (const event of client.watch(Builtin.Secret, options)) {
            if (event.type === 'BOOKMARK') continue;
            const { name } = event.object.metadata;
            expect(cache.has(name)).toBe(event.type !== 'ADDED');
            if (event.type === 'DELETED') cache.delete(name);
            else cache.set(name, event.object);
          }
        })();
        for (const { name, label, operation, waitMs } of steps) {
          const ref = { name, namespace: 'default' };
          const existing = api.find(Builtin.Secret, ref);
          if (existing === undefined) api.create(Builtin.Secret, relabel(label)(buildSecret(name)));
          else if (operation === 'delete') api.delete(Builtin.Secret, ref);
          else api.update(Builtin.Secret, ref, relabel(label));
          await clock.advance(waitMs);
        }
        await clock.advance(1000);
        abort.abort();
        await watchDone;
        const listed = api.list(Builtin.Secret, { labelSelector: 'app=nova' }).items;
        expect([...cache.values()]).toHaveLength(listed.length);
        for (const item of listed) expect(cache.get(item.metadata.name)).toBe(item);
      }),
      { numRuns: 50 },
    );
  });
});
