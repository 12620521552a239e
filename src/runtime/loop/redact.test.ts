import { describe, expect, it } from 'vitest';
import type { KubeClient } from '../../kube/client.ts';
import { ApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { clientFor } from '../../sandbox/api/client.ts';
import { object, secret, testApi } from '../../sandbox/test-world.ts';
import { Redactor, type Speaker } from './redact.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const { signal } = new AbortController();
const image = 'allowed';
const isAllowed = (one: string): boolean => one === image;

function pod(name: string, message: string, labels: Record<string, string> = {}): KubeObject {
  const state = { terminated: { exitCode: 1, message } };
  const status = { containerStatuses: [{ name: 'c', image, state, lastState: state }], initContainerStatuses: [] };
  const made = object(Builtin.Pod, name);
  return { ...made, metadata: { ...made.metadata, labels }, status };
}

/** Somebody whose Pods may know these Secrets. */
const of = (...secrets: string[]): Speaker => ({
  key: 'Keystone/default/a',
  namespace: 'default',
  secrets: () => secrets,
});

const saidBy = (view: KubeObject | undefined): string => {
  const { containerStatuses } = (view?.['status'] ?? {}) as {
    containerStatuses?: { state: { terminated: { message: string } } }[];
  };
  return containerStatuses?.[0]?.state.terminated.message ?? '';
};

function withSecrets(all: Record<string, Record<string, string>>) {
  const { api } = testApi();
  const client = clientFor(api);
  let reads = 0;
  const counting = { ...client, get: (...args: Parameters<KubeClient['get']>) => ((reads += 1), client.get(...args)) };
  for (const [name, data] of Object.entries(all)) api.create(Builtin.Secret, secret(name, data));
  return { redactor: new Redactor(counting as KubeClient, new VirtualClock(), isAllowed), reads: () => reads };
}

describe('a log that may contain a replaced Secret value', () => {
  const timeAt = (minute: number): string => new Date(Date.UTC(2026, 0, 1, 0, minute)).toISOString();
  const changes = {
    rotated: { annotations: { 'openstack.k8s.io/rotated-at': timeAt(10) } },
    regenerated: { creationTimestamp: timeAt(10) },
    'edited by a user': { managedFields: [{ manager: 'kubectl', time: timeAt(10), fieldsV1: { 'f:data': {} } }] },
  };

  /** Returns the quoted log of a Pod. Times are minutes, and the Secret changes at minute 10. */
  async function quote(change: object, message: string, podCreated: number, started: number): Promise<string> {
    const live = { metadata: { creationTimestamp: timeAt(0), ...change }, data: { a: base64('new-value') } };
    const client = { get: () => Promise.resolve(live) } as unknown as KubeClient;
    const state = { terminated: { exitCode: 1, message, startedAt: timeAt(started) } };
    const { metadata, ...rest } = object(Builtin.Pod, 'p');
    const status = { containerStatuses: [{ name: 'c', image, state }] };
    const failed = { ...rest, metadata: { ...metadata, creationTimestamp: timeAt(podCreated) }, status };
    const [clean] = await new Redactor(client, new VirtualClock(), isAllowed).clean([failed], of('own'), signal);
    return saidBy(clean);
  }

  it.each(Object.entries(changes))('does not reach the status after the Secret was %s', async (_, change) => {
    // The second container starts after the change, but before the kubelet has updated its volume.
    for (const started of [9, 11]) {
      const text = await quote(change, 'denied: replaced-password', 1, started);
      expect(text).not.toContain('replaced-password');
      expect(text).toContain('Secret/own');
    }
  });

  it.each([
    { run: 'a new Pod', podCreated: 10, started: 10 },
    { run: 'a later container of an old Pod', podCreated: 1, started: 12 },
  ])('does not hide the log of $run', async ({ podCreated, started }) => {
    expect(await quote(changes.rotated, 'denied: new-value', podCreated, started)).toBe('denied: ***');
  });
});

describe('the Redactor', () => {
  it('replaces the values of every Secret that its resource has or uses', async () => {
    const { redactor } = withSecrets({ own: { a: base64('first-secret') }, used: { b: base64('other-secret') } });
    const [clean] = await redactor.clean([pod('p', 'first-secret and other-secret')], of('own', 'used'), signal);
    expect(saidBy(clean)).toBe('*** and ***');
    expect(JSON.stringify(clean)).not.toContain('-secret');
  });

  it('cleans of each component what a status will quote, and tells nothing else', async () => {
    const { redactor } = withSecrets({ own: { a: base64('first-secret') } });
    const made = (view: KubeObject, creationTimestamp: string): KubeObject => ({
      ...view,
      metadata: { ...view.metadata, creationTimestamp },
    });
    const api = { 'app.kubernetes.io/component': 'api' };
    const pods = [
      made(pod('old', 'it was first-secret', api), '2026-01-01T00:00:00Z'),
      made(pod('new', 'it is first-secret', api), '2026-01-02T00:00:00Z'),
    ];
    expect((await redactor.clean(pods, of('own'), signal)).map(saidBy)).toEqual(['', 'it is ***']);
  });

  it('quotes no log where the Secrets hold more than can be looked for, and reads no more of them', async () => {
    const lines = Array.from({ length: 400 }, (_, index) => `${index}`.padStart(20, 'A')).join('\n');
    const { redactor, reads } = withSecrets({ a: { a: base64(lines) }, b: { b: base64(lines) }, c: {} });
    const [clean] = await redactor.clean([pod('p', 'some log')], of('a', 'b', 'c'), signal);
    expect([saidBy(clean), reads()]).toEqual([
      expect.stringMatching(/^(?!.*(some log|--allowed-images)).*kubectl logs/),
      2,
    ]);
  });

  it('does not tell of one resource what was cleaned with the Secrets of another', async () => {
    const { redactor } = withSecrets({ own: { a: base64('hunter2!') }, other: { a: base64('swordfish') } });
    const pods = [pod('p', 'hunter2! and swordfish')];
    const [one] = await redactor.clean(pods, of('own'), signal);
    const [other] = await redactor.clean(pods, { ...of('other'), key: 'Keystone/default/b' }, signal);
    expect([one, other].map(saidBy)).toEqual(['*** and swordfish', 'hunter2! and ***']);
  });

  it('reads the Secrets once for what it has cleaned', async () => {
    const { redactor, reads } = withSecrets({ own: { a: base64('first-secret') } });
    await redactor.clean([pod('p', 'first-secret')], of('own'), signal);
    const [again] = await redactor.clean([pod('p', 'first-secret'), pod('q', 'first-secret')], of('own'), signal);
    expect(saidBy(again)).toBe('***');
    expect(reads()).toBe(1);
  });

  it('reads nothing for Pods that say nothing, and gives them back as they are', async () => {
    const { redactor, reads } = withSecrets({});
    const silent = {
      ...object(Builtin.Pod, 'p'),
      status: { phase: 'Running', containerStatuses: [{ state: { running: {} } }] },
    };
    expect((await redactor.clean([silent], of('own'), signal))[0]).toBe(silent);
    expect(reads()).toBe(0);
  });

  it('keeps the end of a long log, and cuts only after it has cleaned', async () => {
    const { redactor } = withSecrets({ own: { a: base64('s3cr3t-'.repeat(20)) } });
    const log = `${'x'.repeat(3000)}${'s3cr3t-'.repeat(20)}${'y'.repeat(700)}`;
    const [clean] = await redactor.clean([pod('p', log)], of('own'), signal);
    expect(saidBy(clean)).toHaveLength(800);
    expect(saidBy(clean)).toContain(`***${'y'.repeat(700)}`);
    expect(saidBy(clean)).not.toContain('s3cr3t');
  });

  it('quotes whole lines of a long log', async () => {
    const { redactor } = withSecrets({});
    const [clean] = await redactor.clean([pod('p', `${'a word or two\n'.repeat(200)}the error`)], of(), signal);
    expect(saidBy(clean)).toMatch(/^a word or two\n(.*\n)+the error$/);
  });

  it('goes on where a Secret is gone, and tells nothing where one cannot be read', async () => {
    const { redactor } = withSecrets({ own: { a: base64('first-secret') } });
    const [clean] = await redactor.clean([pod('p', 'first-secret')], of('gone', 'own'), signal);
    expect(saidBy(clean)).toBe('***');
    const get = () => Promise.reject(new ApiError('Forbidden', 'no'));
    const blind = new Redactor({ get } as unknown as KubeClient, new VirtualClock(), isAllowed);
    await expect(blind.clean([pod('p', 'first-secret')], of('own'), signal)).rejects.toThrow('no');
  });

  it('tells nothing that an image said which is not allowed, but its exit code and what the kubelet says', async () => {
    const { redactor, reads } = withSecrets({});
    const terminated = { exitCode: 3, message: 'drow ssap' };
    const reason = 'CrashLoopBackOff';
    const waiting = { reason, message: 'back-off 10s' };
    const one = { name: 'c', image: 'other', state: { waiting }, lastState: { terminated } };
    const begun = { ...pod('p', ''), status: { containerStatuses: [one] } };
    const labels = { 'app.kubernetes.io/component': 'other' };
    const status = { initContainerStatuses: [{ ...one, state: { terminated } }] };
    const clean = await redactor.clean([begun, { ...pod('q', '', labels), status }], of(), signal);
    expect(JSON.stringify(clean)).not.toContain('drow');
    const said = { exitCode: 3, message: expect.stringContaining('--allowed-images') };
    expect(clean).toMatchObject([
      { status: { containerStatuses: [{ state: { waiting: { reason } }, lastState: { terminated: said } }] } },
      { status: { initContainerStatuses: [{ state: { terminated: said } }] } },
    ]);
    expect(reads()).toBe(0);
  });

  it('reads no Secret for the answer that a Job gave as it ended well, and tells no other word of it', async () => {
    const { redactor, reads } = withSecrets({ one: { password: base64('hunter2!') } });
    const ended = (exitCode: number, message: string): KubeObject => ({
      ...pod('a', message),
      status: { containerStatuses: [{ name: 'c', image, state: { terminated: { exitCode, message } } }] },
    });
    const uuid = '0b9d6e3a-1111-4222-8333-0123456789ab';
    for (const answer of [uuid, 'none', 'nova-compute-1=servers,node.example=up']) {
      const [told] = await redactor.clean([ended(0, answer)], of('one'), signal);
      expect([saidBy(told), reads()]).toEqual([answer, 0]);
    }
    const [word] = await redactor.clean([ended(0, 'it is hunter2!')], of('one'), signal);
    expect([saidBy(word), reads()]).toEqual(['', 0]);
    await redactor.clean([ended(1, uuid)], of('one'), signal);
    expect(reads()).toBe(1);
  });
});
