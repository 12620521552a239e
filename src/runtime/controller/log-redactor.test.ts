import { describe, expect, it } from 'vitest';
import type { KubeClient } from '../../kube/client.ts';
import { ApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject, ofType } from '../../kube/object.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { createSandboxClient } from '../../tools/sandbox/api/client.ts';
import { buildObject, buildSecret, createTestApi } from '../../tools/sandbox/test-fixtures.ts';
import { PodLogRedactor, type RedactionScope } from './log-redactor.ts';
import { openStackOperator } from '../../machines/openstack/operator.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const { signal } = new AbortController();
const image = 'allowed';
const isAllowed = (candidate: string): boolean => candidate === image;

function pod(name: string, message: string, labels: Record<string, string> = {}): KubeObject {
  const state = { terminated: { exitCode: 1, message } };
  const status = { containerStatuses: [{ name: 'c', image, state, lastState: state }], initContainerStatuses: [] };
  const base = buildObject(Builtin.Pod, name);
  return { ...base, metadata: { ...base.metadata, labels }, status };
}

/** Returns a redaction scope whose Pods can read these Secrets. */
const scopeWith = (...secrets: string[]): RedactionScope => ({
  key: 'Keystone/default/a',
  namespace: 'default',
  secrets: () => secrets,
});

const terminationMessage = (view: KubeObject | undefined): string => {
  const { containerStatuses } = (view?.['status'] ?? {}) as {
    containerStatuses?: { state: { terminated: { message: string } } }[];
  };
  return containerStatuses?.[0]?.state.terminated.message ?? '';
};

function withSecrets(all: Record<string, Record<string, string>>) {
  const { api } = createTestApi();
  const client = createSandboxClient(api);
  let reads = 0;
  const counting = { ...client, get: (...args: Parameters<KubeClient['get']>) => ((reads += 1), client.get(...args)) };
  for (const [name, data] of Object.entries(all)) api.create(Builtin.Secret, buildSecret(name, data));
  return {
    redactor: new PodLogRedactor(openStackOperator, counting as KubeClient, new VirtualClock(), isAllowed),
    reads: () => reads,
  };
}

describe('a log that may contain a replaced Secret value', () => {
  const timeAt = (minute: number): string => new Date(Date.UTC(2026, 0, 1, 0, minute)).toISOString();
  const changes = {
    rotated: { annotations: { 'openstack.k8s.io/rotated-at': timeAt(10) } },
    regenerated: { creationTimestamp: timeAt(10) },
    'edited by a user': { managedFields: [{ manager: 'kubectl', time: timeAt(10), fieldsV1: { 'f:data': {} } }] },
  };

  /**
   * Returns the log of a failed Pod as a status would quote it. `podCreated` and `started` are times in minutes. The
   * Secret changes at minute 10.
   */
  async function quote(change: object, message: string, podCreated: number, started: number): Promise<string> {
    const live = { metadata: { creationTimestamp: timeAt(0), ...change }, data: { a: base64('new-value') } };
    const client = { get: () => Promise.resolve(live) } as unknown as KubeClient;
    const state = { terminated: { exitCode: 1, message, startedAt: timeAt(started) } };
    const { metadata, ...rest } = buildObject(Builtin.Pod, 'p');
    const status = { containerStatuses: [{ name: 'c', image, state }] };
    const failed: KubeObject = { ...rest, metadata: { ...metadata, creationTimestamp: timeAt(podCreated) }, status };
    const [redacted] = await new PodLogRedactor(openStackOperator, client, new VirtualClock(), isAllowed).redact(
      [failed],
      scopeWith('own'),
      signal,
    );
    return terminationMessage(redacted);
  }

  it.each(Object.entries(changes))('does not reach the status after the Secret was %s', async (_, change) => {
    // The Secret changes at minute 10. A container that starts at minute 11 can read the old value too, because the
    // kubelet has not yet updated its volume.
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

describe('PodLogRedactor', () => {
  it('masks the values of every Secret that the resource owns or uses', async () => {
    const { redactor } = withSecrets({ own: { a: base64('first-secret') }, used: { b: base64('other-secret') } });
    const [redacted] = await redactor.redact(
      [pod('p', 'first-secret and other-secret')],
      scopeWith('own', 'used'),
      signal,
    );
    expect(terminationMessage(redacted)).toBe('*** and ***');
    expect(JSON.stringify(redacted)).not.toContain('-secret');
  });

  it('redacts the message that a status quotes for each component and blanks the others', async () => {
    const { redactor } = withSecrets({ own: { a: base64('first-secret') } });
    const createdAt = (view: KubeObject, creationTimestamp: string): KubeObject => ({
      ...view,
      metadata: { ...view.metadata, creationTimestamp },
    });
    const api = { 'app.kubernetes.io/component': 'api' };
    const pods = [
      createdAt(pod('old', 'it was first-secret', api), '2026-01-01T00:00:00Z'),
      createdAt(pod('new', 'it is first-secret', api), '2026-01-02T00:00:00Z'),
    ];
    expect((await redactor.redact(pods, scopeWith('own'), signal)).map(terminationMessage)).toEqual(['', 'it is ***']);
  });

  it('quotes the log despite many certificates, and masks a private key between them', async () => {
    const pem = (label: string, text: string) => `-----BEGIN ${label}-----\n${text}\n-----END ${label}-----\n`;
    const lines = Array.from({ length: 550 }, (_, index) => `${index}`.padStart(16, 'A')).join('\n');
    const bundle = pem('CERTIFICATE', lines) + pem('PRIVATE KEY', 'K'.repeat(20)) + pem('CERTIFICATE', 'AAAA');
    const { redactor } = withSecrets({ a: { a: base64(bundle) } });
    const [redacted] = await redactor.redact([pod('p', `the key is ${'K'.repeat(20)}`)], scopeWith('a'), signal);
    expect(terminationMessage(redacted)).toBe('the key is ***');
  });

  it('omits the log and stops reading when the Secrets are too large to search for', async () => {
    const lines = Array.from({ length: 400 }, (_, index) => `${index}`.padStart(20, 'A')).join('\n');
    const { redactor, reads } = withSecrets({ a: { a: base64(lines) }, b: { b: base64(lines) }, c: {} });
    const [redacted] = await redactor.redact([pod('p', 'some log')], scopeWith('a', 'b', 'c'), signal);
    expect([terminationMessage(redacted), reads()]).toEqual([
      expect.stringMatching(/^(?!.*(some log|--allowed-images)).*kubectl logs/),
      2,
    ]);
  });

  it('does not share cached results between custom resources', async () => {
    const { redactor } = withSecrets({ own: { a: base64('hunter2!') }, other: { a: base64('swordfish') } });
    const pods = [pod('p', 'hunter2! and swordfish')];
    const [one] = await redactor.redact(pods, scopeWith('own'), signal);
    const [other] = await redactor.redact(pods, { ...scopeWith('other'), key: 'Keystone/default/b' }, signal);
    expect([one, other].map(terminationMessage)).toEqual(['*** and swordfish', 'hunter2! and ***']);
  });

  it('reads the Secrets only once for a repeated message', async () => {
    const { redactor, reads } = withSecrets({ own: { a: base64('first-secret') } });
    await redactor.redact([pod('p', 'first-secret')], scopeWith('own'), signal);
    const [again] = await redactor.redact(
      [pod('p', 'first-secret'), pod('q', 'first-secret')],
      scopeWith('own'),
      signal,
    );
    expect(terminationMessage(again)).toBe('***');
    expect(reads()).toBe(1);
  });

  it('returns Pods without messages unchanged and reads no Secrets', async () => {
    const { redactor, reads } = withSecrets({});
    const silent: KubeObject = {
      ...buildObject(Builtin.Pod, 'p'),
      status: { phase: 'Running', containerStatuses: [{ state: { running: {} } }] },
    };
    expect((await redactor.redact([silent], scopeWith('own'), signal))[0]).toBe(silent);
    expect(reads()).toBe(0);
  });

  it('keeps the tail of a long log and truncates only after redacting', async () => {
    const { redactor } = withSecrets({ own: { a: base64('s3cr3t-'.repeat(20)) } });
    const log = `${'x'.repeat(3000)}${'s3cr3t-'.repeat(20)}${'y'.repeat(700)}`;
    const [redacted] = await redactor.redact([pod('p', log)], scopeWith('own'), signal);
    expect(terminationMessage(redacted)).toHaveLength(800);
    expect(terminationMessage(redacted)).toContain(`***${'y'.repeat(700)}`);
    expect(terminationMessage(redacted)).not.toContain('s3cr3t');
  });

  it('quotes whole lines of a long log', async () => {
    const { redactor } = withSecrets({});
    const [redacted] = await redactor.redact(
      [pod('p', `${'a word or two\n'.repeat(200)}the error`)],
      scopeWith(),
      signal,
    );
    expect(terminationMessage(redacted)).toMatch(/^a word or two\n(.*\n)+the error$/);
  });

  it('skips a missing Secret and throws if a Secret cannot be read', async () => {
    const { redactor } = withSecrets({ own: { a: base64('first-secret') } });
    const [redacted] = await redactor.redact([pod('p', 'first-secret')], scopeWith('gone', 'own'), signal);
    expect(terminationMessage(redacted)).toBe('***');
    const get = () => Promise.reject(new ApiError('Forbidden', 'no'));
    const forbiddenRedactor = new PodLogRedactor(
      openStackOperator,
      { get } as unknown as KubeClient,
      new VirtualClock(),
      isAllowed,
    );
    await expect(forbiddenRedactor.redact([pod('p', 'first-secret')], scopeWith('own'), signal)).rejects.toThrow('no');
  });

  it('withholds the output of a disallowed image but keeps the exit code and the reason from the kubelet', async () => {
    const { redactor, reads } = withSecrets({});
    const terminated = { exitCode: 3, message: 'drow ssap' };
    const reason = 'CrashLoopBackOff';
    const waiting = { reason, message: 'back-off 10s' };
    const one = {
      name: 'c',
      image: 'other',
      imageID: '',
      ready: false,
      restartCount: 1,
      state: { waiting },
      lastState: { terminated },
    };
    const crashLooping = { ...pod('p', ''), status: { containerStatuses: [one] } };
    const labels = { 'app.kubernetes.io/component': 'other' };
    const status = { initContainerStatuses: [{ ...one, state: { terminated } }] };
    const redacted = await redactor.redact([crashLooping, { ...pod('q', '', labels), status }], scopeWith(), signal);
    expect(JSON.stringify(redacted)).not.toContain('drow');
    const withheld = { exitCode: 3, message: expect.stringContaining('--allowed-images') };
    expect(redacted).toMatchObject([
      { status: { containerStatuses: [{ state: { waiting: { reason } }, lastState: { terminated: withheld } }] } },
      { status: { initContainerStatuses: [{ state: { terminated: withheld } }] } },
    ]);
    expect(reads()).toBe(0);
  });

  it('keeps the result of a Job without reading Secrets, and blanks any other output', async () => {
    const { redactor, reads } = withSecrets({ one: { password: base64('hunter2!') } });
    const redact = async (terminated: object) => {
      const status = { containerStatuses: [{ name: 'c', image, state: { terminated } }] };
      const [redacted] = await redactor.redact([{ ...pod('a', ''), status } as KubeObject], scopeWith('one'), signal);
      return ofType(Builtin.Pod, redacted!)?.status?.containerStatuses?.[0]?.state?.terminated;
    };
    const passed = { exitCode: 0, message: '', result: { outcome: 'passed', params: { count: 1 } } };
    expect(await redact(passed)).toEqual(passed);
    expect(await redact({ ...passed, message: 'it is hunter2!' })).toEqual({ ...passed, isWithheld: true });
    expect(reads()).toBe(0);
    const rejected = { exitCode: 1, message: 'it is hunter2!', result: { outcome: 'rejected', code: 'badOption' } };
    expect(await redact(rejected)).toEqual({ ...rejected, message: 'it is ***' });
  });
});
