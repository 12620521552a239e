import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import type { KubeObject } from '../../kube/object.ts';
import { isNewerResourceVersion, Store, type StoreChange } from './store.ts';

interface Options {
  uid?: string;
  namespace?: string;
  labels?: Record<string, string>;
}

function secret(
  name: string,
  version: number,
  { uid = name, namespace = 'openstack', labels }: Options = {},
): KubeObject {
  const metadata = { name, namespace, uid, resourceVersion: String(version), ...(labels && { labels }) };
  return { apiVersion: 'v1', kind: 'Secret', metadata };
}

const ref = (name: string) => ({ namespace: 'openstack', name });

function storeWith(...objects: KubeObject[]): Store {
  const store = new Store();
  relist(store, 10, ...objects);
  return store;
}

function relist(store: Store, version: number, ...objects: KubeObject[]): void {
  const listing = store.beginListing();
  for (const object of objects) listing.add(store.transform(object)!, String(version));
  listing.end(String(version));
}

function recordChanges(store: Store): string[] {
  const changes: string[] = [];
  const show = (object?: KubeObject) => object?.metadata.resourceVersion ?? '-';
  store.onChange((change: StoreChange) => changes.push(`${show(change.old)}→${show(change.new)} ${change.origin}`));
  return changes;
}

const versionIn = (store: Store, name: string) => store.get(ref(name))?.metadata.resourceVersion;

describe('Store', () => {
  it('follows the watch', () => {
    const store = storeWith(secret('a', 5));
    const changes = recordChanges(store);
    store.observe(secret('a', 11));
    store.observe(secret('b', 12));
    store.observeDeleted(secret('a', 13));

    expect(changes).toEqual(['5→11 watch', '-→12 watch', '11→- watch']);
    expect(store.list().map((object) => object.metadata.name)).toEqual(['b']);
  });

  it('reports only actual changes after a relist', () => {
    const store = storeWith(secret('same', 1), secret('changed', 2), secret('gone', 3));
    const changes = recordChanges(store);
    relist(store, 20, secret('same', 1), secret('changed', 15), secret('new', 16));
    expect(changes).toEqual(['2→15 list', '-→16 list', '3→- list']);
  });

  it('keeps its objects when a listing is abandoned', () => {
    const store = storeWith(secret('a', 1), secret('b', 2));
    store.beginListing().add(secret('a', 1), '12');
    expect(store.size).toBe(2);
  });

  it('strips managedFields and the last-applied annotation by default', () => {
    const noisy = secret('a', 1);
    noisy.metadata.managedFields = [{}];
    noisy.metadata.annotations = { 'kubectl.kubernetes.io/last-applied-configuration': '{}', mine: '1' };
    const store = storeWith(noisy);

    expect(store.get(ref('a'))?.metadata).toEqual({ ...secret('a', 1).metadata, annotations: { mine: '1' } });
    expect(noisy.metadata.managedFields).toHaveLength(1);
  });

  it('transforms listed, watched and upserted objects', () => {
    const store = new Store({ transform: (object) => ({ ...object, data: 'digest' }) });
    relist(store, 10, { ...secret('listed', 1), data: 'plain' });
    store.observe({ ...secret('watched', 11), data: 'plain' });
    store.upsert({ ...secret('written', 12), data: 'plain' });
    expect(store.list().map((object) => object['data'])).toEqual(['digest', 'digest', 'digest']);
  });
});

describe('Store, reading its own writes', () => {
  it('transforms a version only once when it arrives as both a response and an event', () => {
    const transform = vi.fn((object: KubeObject) => object);
    const store = new Store({ transform });
    store.upsert(secret('a', 5));
    store.observe(secret('a', 5));
    store.observe(secret('a', 6));
    expect(transform).toHaveBeenCalledTimes(2);
  });

  it('makes a write visible immediately and reports it once', () => {
    const store = storeWith(secret('a', 5));
    const changes = recordChanges(store);
    store.upsert(secret('a', 11));
    expect(versionIn(store, 'a')).toBe('11');
    store.observe(secret('a', 11));
    expect(changes).toEqual(['5→11 write']);
  });

  it.each([
    { description: 'an older event', arrive: (store: Store) => store.observe(secret('a', 15)) },
    { description: 'an older deletion', arrive: (store: Store) => store.observeDeleted(secret('a', 15)) },
    {
      description: 'the deletion of its predecessor',
      arrive: (s: Store) => s.observeDeleted(secret('a', 15, { uid: 'before' })),
    },
    { description: 'an older bookmark', arrive: (store: Store) => store.advanceWatchVersion('19') },
    { description: 'the response to an older write', arrive: (store: Store) => store.upsert(secret('a', 19)) },
  ])('keeps a write when $description arrives afterwards', ({ arrive }) => {
    const store = storeWith(secret('a', 5));
    store.upsert(secret('a', 20));
    arrive(store);
    expect(versionIn(store, 'a')).toBe('20');
  });

  it.each([
    { description: 'with an older version of it', objects: [secret('a', 5)] },
    { description: 'without it', objects: [] },
  ])('keeps a write when a list that started earlier arrives $description', ({ objects }) => {
    const store = storeWith(secret('a', 5));
    const listing = store.beginListing();
    store.upsert(secret('a', 20));
    for (const object of objects) listing.add(object, '18');
    expect(listing.end('18')).toBeUndefined();
    expect(versionIn(store, 'a')).toBe('20');
  });

  it.each([
    { description: 'a newer event', arrive: (store: Store) => store.observe(secret('a', 21)), expected: '21' },
    { description: 'a newer deletion', arrive: (s: Store) => s.observeDeleted(secret('a', 21)), expected: undefined },
    {
      description: 'a list of the same version without it',
      arrive: (store: Store) => relist(store, 20),
      expected: undefined,
    },
    { description: 'a newer list', arrive: (s: Store) => relist(s, 30, secret('a', 25)), expected: '25' },
    {
      description: 'a successor of the same name',
      arrive: (s: Store) => s.observe(secret('a', 22, { uid: 'other' })),
      expected: '22',
    },
    {
      description: 'a newer event of another object',
      arrive: (s: Store) => s.observe(secret('b', 21)),
      expected: undefined,
    },
  ])('replaces or drops a write when $description arrives', ({ arrive, expected }) => {
    const store = storeWith(secret('a', 5));
    store.upsert(secret('a', 20));
    arrive(store);
    expect(versionIn(store, 'a')).toBe(expected);
  });

  it('does not resurrect an object whose deletion arrived before the write response', () => {
    const store = storeWith();
    store.observe(secret('a', 11));
    store.observeDeleted(secret('a', 12));
    store.upsert(secret('a', 11));
    expect(store.size).toBe(0);
  });

  it('converges with the server and never falls behind a write response, for any delivery order', async () => {
    const write = fc.record({ name: fc.constantFrom('a', 'b'), delete: fc.boolean(), isOwnWrite: fc.boolean() });
    await fc.assert(
      fc.property(
        fc.array(write, { maxLength: 20 }),
        fc.iterator(fc.integer({ min: 0, max: 2 }), { minLength: Infinity }),
        (writes, choices) => {
          const store = new Store();
          const server = new Map<string, KubeObject>();
          const minVersions = new Map<string, number>();
          // Responses and watch events interleave arbitrarily, but each stream keeps its own order.
          const responses: (() => void)[] = [];
          const events: (() => void)[] = [];
          let delivered = 0;
          writes.forEach((step, index) => {
            const version = index + 1;
            const object = secret(step.name, version);
            if (step.delete) {
              if (!server.delete(step.name)) return;
              events.push(() => {
                delivered = version;
                store.observeDeleted(object);
              });
            } else {
              server.set(step.name, object);
              events.push(() => {
                delivered = version;
                store.observe(object);
              });
              if (step.isOwnWrite) {
                responses.push(() => {
                  store.upsert(object);
                  minVersions.set(step.name, Math.max(minVersions.get(step.name) ?? 0, version));
                });
              }
            }
          });
          const atEnd = [...server.values()];
          while (events.length + responses.length > 0) {
            const source = choices.next().value === 0 ? responses : events;
            (source.shift() ?? events.shift() ?? responses.shift())?.();
            for (const [name, version] of minVersions) {
              const shown = Number(versionIn(store, name) ?? Number.NaN);
              expect(shown >= version || delivered >= version).toBe(true);
            }
          }
          expect(
            store
              .list()
              .map((o) => o.metadata)
              .toSorted(byName),
          ).toEqual(atEnd.map((o) => o.metadata).toSorted(byName));
        },
      ),
    );
  });
});

const byName = (a: { name: string }, b: { name: string }) => a.name.localeCompare(b.name);

describe('Store, after an etcd restore', () => {
  it('accepts an older list and then reads its own writes again', () => {
    const store = storeWith(secret('a', 9));
    relist(store, 4, secret('a', 3));
    expect(versionIn(store, 'a')).toBe('3');
    store.upsert(secret('a', 5));
    expect(versionIn(store, 'a')).toBe('5');
  });

  it('returns the previously known version and drops rolled-back writes', () => {
    const store = storeWith(secret('a', 5), secret('kept', 6));
    store.upsert(secret('a', 20));
    store.upsert(secret('made', 21));
    const listing = store.beginListing();
    listing.add(secret('a', 5), '8');
    listing.add(secret('kept', 6), '8');
    expect(listing.end('8')).toBe('21');
    expect(store.list().map(({ metadata }) => `${metadata.name} ${metadata.resourceVersion}`)).toEqual([
      'a 5',
      'kept 6',
    ]);
    store.observe(secret('a', 9));
    expect(versionIn(store, 'a')).toBe('9');
  });

  it('does not mistake a reused resourceVersion for the cached object', () => {
    const store = storeWith();
    store.observe(secret('a', 14, { labels: { is: 'undone' } }));
    relist(store, 12, secret('a', 14, { labels: { is: 'there' } }));
    expect(store.get(ref('a'))?.metadata.labels).toEqual({ is: 'there' });
  });

  it('accepts a list whose version has already passed a rolled-back write', () => {
    const store = storeWith(secret('a', 5));
    store.upsert(secret('a', 20));
    relist(store, 30, secret('a', 5));
    store.advanceWatchVersion('31');
    expect(versionIn(store, 'a')).toBe('5');
  });

  it('accepts a write response of any version after it is invalidated', () => {
    const store = storeWith(secret('a', 9));
    store.advanceWatchVersion('50');
    store.upsert(secret('a', 12));
    expect(versionIn(store, 'a')).toBe('9');
    store.invalidate();
    store.upsert(secret('a', 7));
    expect(versionIn(store, 'a')).toBe('7');
    relist(store, 8, secret('a', 7));
    store.observe(secret('a', 11));
    expect(versionIn(store, 'a')).toBe('11');
  });

  it.each([
    { version: 9, isMissed: false, why: 'it is the cached version' },
    { version: 12, isMissed: true, why: 'the watch has passed it' },
    { version: 51, isMissed: false, why: 'the watch may still deliver it' },
  ])('wasMissedByWatch returns $isMissed for version $version: $why', ({ version, isMissed }) => {
    const store = storeWith(secret('a', 9));
    store.advanceWatchVersion('50');
    expect(store.wasMissedByWatch(secret('a', version))).toBe(isMissed);
    expect(store.wasMissedByWatch(secret('b', version))).toBe(false);
  });
});

it('shares structure between listed objects before the page is complete', () => {
  const store = new Store();
  const [a, b] = ['a', 'b'].map((name) => store.transform(secret(name, 1, { labels: { tier: 'x' } })));
  expect(b?.metadata.labels).toBe(a?.metadata.labels);
  relist(store, 10, secret('a', 1));
  expect(store.transform(secret('a', 1))).toBe(store.get(ref('a')));
});

describe('Store, indexes', () => {
  const indexed = (): Store =>
    new Store({ indexers: { tier: (object) => Object.values(object.metadata.labels ?? {}) } });
  const names = (store: Store, value: string) => store.byIndex('tier', value).map((object) => object.metadata.name);

  it('finds objects by each of their values and follows their changes', () => {
    const store = indexed();
    store.observe(secret('a', 1, { labels: { one: 'x', two: 'y' } }));
    store.observe(secret('b', 2, { labels: { one: 'x' } }));
    expect([names(store, 'x'), names(store, 'y')]).toEqual([['a', 'b'], ['a']]);

    store.observe(secret('a', 3, { labels: { one: 'z' } }));
    store.observeDeleted(secret('b', 4));
    expect([names(store, 'x'), names(store, 'y'), names(store, 'z')]).toEqual([[], [], ['a']]);
  });

  it('throws for an unknown index', () => {
    expect(() => indexed().byIndex('teir', 'x')).toThrow('teir');
  });
});

describe('Store, handlers', () => {
  it('reports an exception from one handler and still calls the others', () => {
    const onHandlerError = vi.fn();
    const store = new Store({ onHandlerError });
    const second = vi.fn();
    store.onChange(() => {
      throw new Error('mine');
    });
    store.onChange(second);
    store.observe(secret('a', 1));

    expect(second).toHaveBeenCalledOnce();
    expect(onHandlerError).toHaveBeenCalledExactlyOnceWith(new Error('mine'));
  });

  it('stops calling a handler that has unsubscribed', () => {
    const store = storeWith();
    const handler = vi.fn();
    store.onChange(handler)();
    store.observe(secret('a', 11));
    expect(handler).not.toHaveBeenCalled();
  });
});

describe('isNewerResourceVersion', () => {
  it.each([
    { version: '10', than: '9', newer: true },
    { version: '9', than: '10', newer: false },
    { version: '7', than: '7', newer: false },
    { version: '18446744073709551616', than: '18446744073709551615', newer: true },
  ])('returns $newer for $version compared with $than', ({ version, than, newer }) => {
    expect(isNewerResourceVersion(version, than)).toBe(newer);
  });
});
