import { beforeEach, describe, expect, it } from 'vitest';
import type { KubeClient } from '../../kube/client.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { withWriteFence } from './fence.ts';

const object: KubeObject = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a', namespace: 'n' } };
const ref = { namespace: 'n', name: 'a' };
let sentVerbs: string[];
let isLeader: boolean;
let client: KubeClient;

beforeEach(() => {
  sentVerbs = [];
  client = withWriteFence(
    new Proxy({} as KubeClient, { get: (_target, verb) => async () => void sentVerbs.push(String(verb)) }),
    () => isLeader,
  );
});

const writes: [verb: string, (client: KubeClient) => Promise<unknown>][] = [
  ['create', (target) => target.create(Builtin.ConfigMap, object)],
  ['apply', (target) => target.apply(Builtin.ConfigMap, object)],
  ['replace', (target) => target.replace(Builtin.ConfigMap, object)],
  ['mergePatch', (target) => target.mergePatch(Builtin.ConfigMap, ref, {})],
  ['delete', (target) => target.delete(Builtin.ConfigMap, ref)],
];

describe('withWriteFence', () => {
  it.each(writes)('allows %s for the leader', async (verb, write) => {
    isLeader = true;
    await write(client);
    expect(sentVerbs).toEqual([verb]);
  });

  it.each(writes)('rejects %s without sending it as soon as leadership is lost', async (_verb, write) => {
    isLeader = true;
    await write(client);
    isLeader = false;
    await expect(write(client)).rejects.toMatchObject({ name: 'ApiError', reason: 'Forbidden' });
    expect(sentVerbs).toHaveLength(1);
  });

  it('allows reads without leadership', async () => {
    isLeader = false;
    await client.get(Builtin.ConfigMap, ref);
    await client.list(Builtin.ConfigMap);
    void client.watch(Builtin.ConfigMap, { resourceVersion: '1' });
    expect(sentVerbs).toEqual(['get', 'list', 'watch']);
  });
});
