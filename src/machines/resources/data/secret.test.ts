import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import {
  digest,
  buildLiveObject,
  ownershipAnnotationsFor,
  now,
  digestWithOtherKey,
  createRenderContext,
} from '../../../../test/support/render-context.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { FileTemplates, UpdateCause } from '../../engine/managed-resource.ts';
import { generatedSecret, userSecret, passwordGenerator } from './secret.ts';
import { configSecret, configSourceDigest } from '../../openstack/config/config-secret.ts';
import { secretContentDigest } from '../../engine/render-context.ts';
import { databasePasswordSecrets } from '../../openstack/database/database.ts';
import { Annotation } from '../../openstack/operator.ts';

interface Spec {
  readonly own?: string;
  readonly hours?: number;
}

type ScopeOptions = NonNullable<Parameters<typeof createRenderContext<Spec>>[0]>;
const createScope = (overrides: ScopeOptions = {}) => createRenderContext<Spec>({ spec: {}, ...overrides });
const hourMs = 3_600_000;
const toTimestamp = (ms: number): string => new Date(ms).toISOString();

const labels = {
  'app.kubernetes.io/name': 'keystone',
  'app.kubernetes.io/instance': 'a',
  'app.kubernetes.io/component': 'pw',
  'app.kubernetes.io/managed-by': 'openstack-operator',
};

const passwordSecret = (options: Partial<Parameters<typeof generatedSecret<Spec>>[0]> = {}) =>
  generatedSecret<Spec>({ id: 'pw', keys: { password: passwordGenerator(32) }, ...options });

function liveSecret(
  metadata: Record<string, unknown> = {},
  digests: Record<string, string> = { password: digest('v1') },
): KubeObject {
  const annotations = { ...ownershipAnnotationsFor(Builtin.Secret, 'a-pw'), ...(metadata['annotations'] as object) };
  return buildLiveObject(Builtin.Secret, 'a-pw', {
    metadata: { labels, creationTimestamp: toTimestamp(now), ...metadata, annotations },
    digests,
  });
}

describe('a generated Secret', () => {
  const secret = passwordSecret();
  const recorded = { digests: { 'pw/password': digest('v1') } };

  it('is generated if it never existed, and has no owner reference', () => {
    const { action, ...observation } = secret.observe(createScope());
    expect(observation).toMatchObject({ health: 'absent', completed: false });
    expect(action).toMatchObject({
      verb: 'generate',
      isRecreation: false,
      keys: { password: { generate: 'password', length: 32 } },
    });
    expect(action !== undefined && 'object' in action && action.object.metadata.ownerReferences).toBeUndefined();
  });

  it('is reported as lost and regenerated if it existed before', () => {
    expect(secret.observe(createScope({ checkpoint: recorded }))).toMatchObject({
      health: 'lost',
      action: { verb: 'generate', isRecreation: true },
    });
  });

  it('is ready if it exists, and its digests are recorded', () => {
    const observation = secret.observe(createScope({ objects: [liveSecret()] }));
    expect(observation).toMatchObject({
      health: 'ready',
      completed: true,
      checkpointPatch: { digests: { 'pw/password': digest('v1') } },
    });
    expect(observation.action).toBeUndefined();
    expect(observation.events).toBeUndefined();
  });

  it.each([
    {
      description: 'a changed value',
      live: { password: digest('v2') },
      expectedEvents: [{ reason: 'SecretChanged', message: mentioning('Secret/a-pw', 'password') }],
    },
    { description: 'the recorded value', live: { password: digest('v1') }, expectedEvents: [] },
    {
      description: 'a digest computed with a different HMAC key',
      live: { password: digestWithOtherKey('v2') },
      expectedEvents: [],
    },
  ])('emits $expectedEvents.length warnings for $description', ({ live: digests, expectedEvents }) => {
    const edited = { ...liveSecret({}, digests), externallyModifiedAt: toTimestamp(now) };
    const observation = secret.observe(createScope({ objects: [edited], checkpoint: recorded }));
    expect(observation.events ?? []).toMatchObject(expectedEvents);
    expect(observation.health).toBe('ready');
  });

  it('emits no warning after a rotation by the operator', () => {
    const rotated = liveSecret(
      { annotations: { [Annotation.rotatedAt]: toTimestamp(now) } },
      { password: digest('v2') },
    );
    expect(secret.observe(createScope({ objects: [rotated], checkpoint: recorded })).events).toBeUndefined();
  });

  it('is stalled if a key is missing or it is unowned, and is not modified while it is terminating', () => {
    expect(secret.observe(createScope({ objects: [liveSecret({}, {})] }))).toMatchObject({
      health: 'failed',
      stalled: true,
      reason: 'KeyMissing',
    });
    const unowned = liveSecret({ annotations: ownershipAnnotationsFor(Builtin.Secret, 'a-pw', 'Keystone/b') });
    expect(secret.observe(createScope({ objects: [unowned] }))).toMatchObject({
      health: 'failed',
      stalled: true,
      reason: 'NameConflict',
    });
    const terminating = secret.observe(createScope({ objects: [liveSecret({ deletionTimestamp: toTimestamp(now) })] }));
    expect(terminating).toMatchObject({ health: 'absent', reason: 'Terminating' });
    expect(terminating.action).toBeUndefined();
  });

  it('has its labels restored without a change to its data', () => {
    const { action } = secret.observe(createScope({ objects: [liveSecret({ labels: {} })] }));
    expect(action).toMatchObject({ verb: 'apply', uid: 'uid-of-a-pw' });
    expect(JSON.stringify(action)).not.toContain('"data"');
  });

  it('is not needed if the user provides a Secret', () => {
    const optionalSecret = passwordSecret({ isUnused: (spec) => spec.own !== undefined });
    expect(optionalSecret.observe(createScope({ spec: { own: 'mine' } }))).toMatchObject({
      health: 'ready',
      completed: true,
      reason: 'NotNeeded',
    });
    expect(optionalSecret.observe(createScope()).action).toMatchObject({ verb: 'generate' });
  });
});

describe('a Secret that cannot be replaced', () => {
  const irreplaceableSecret = (evidence: string | undefined) => passwordSecret({ findDependentData: () => evidence });

  it('is not regenerated if data depends on it, and the loss is reported', () => {
    for (const record of [{}, { digests: { 'pw/password': digest('v1') } }]) {
      const observation = irreplaceableSecret('Job/a-db-sync was made with it').observe(
        createScope({ checkpoint: record }),
      );
      expect(observation).toMatchObject({
        health: 'lost',
        completed: false,
        stalled: true,
        reason: 'SecretLost',
        action: { verb: 'relabel' },
      });
      expect(observation.message).toEqual(mentioning('Secret/a-pw', 'Job/a-db-sync was made with it', 'password'));
    }
  });

  it('is generated if no data depends on it', () => {
    expect(irreplaceableSecret(undefined).observe(createScope()).action).toMatchObject({ verb: 'generate' });
  });
});

describe('rotation', () => {
  const scheduled = passwordSecret({ rotate: { target: 'pw', everyHours: (spec) => spec.hours ?? 24 } });
  const onRequest = passwordSecret({ rotate: { target: 'pw' } });
  const observeRequest = (nonce: string, live = liveSecret(), checkpoint = {}) =>
    onRequest.observe(createScope({ objects: [live], annotations: { [Annotation.rotate]: nonce }, checkpoint }));
  const observeScheduled = (live: KubeObject, ageMs: number, spec = {}) =>
    scheduled.observe(createScope({ objects: [live], spec, now: now + ageMs }));
  const done = liveSecret({
    annotations: { [Annotation.rotatedAt]: toTimestamp(now), [Annotation.rotatedFor]: 'pw=1' },
  });

  it('is due one interval after the creation or the last rotation', () => {
    expect(observeScheduled(liveSecret(), 24 * hourMs - 1)).toMatchObject({
      requeueAt: now + 24 * hourMs,
    });
    expect(observeScheduled(liveSecret(), 24 * hourMs).action).toMatchObject({
      verb: 'rotate',
      at: toTimestamp(now + 24 * hourMs),
    });
    const rotated = liveSecret({ annotations: { [Annotation.rotatedAt]: toTimestamp(now + 24 * hourMs) } });
    expect(observeScheduled(rotated, 24 * hourMs)).toMatchObject({
      requeueAt: now + 48 * hourMs,
    });
  });

  it('follows a changed interval', () => {
    expect(observeScheduled(liveSecret(), hourMs, { hours: 1 }).action).toMatchObject({
      verb: 'rotate',
      why: mentioning(1),
    });
  });

  it('is not scheduled without an interval', () => {
    const observation = onRequest.observe(createScope({ objects: [liveSecret()], now: now + 1e6 * hourMs }));
    expect(observation.action).toBeUndefined();
    expect(observation.requeueAt).toBeUndefined();
  });

  it('runs once per request, and ignores requests for other Secrets', () => {
    expect(observeRequest('pw=1').action).toMatchObject({
      verb: 'rotate',
      nonce: 'pw=1',
    });
    for (const other of ['other=1', 'pwx=1', '']) expect(observeRequest(other).action).toBeUndefined();
    const handled = { handledRequests: { rotate: 'pw=1' } };
    expect(observeRequest('pw=1', liveSecret(), handled).action).toBeUndefined();
  });

  it('reports that a request has no effect if a user-provided Secret is used', () => {
    const [, generatedPassword] = databasePasswordSecrets<{ database: { secretName?: string } }>();
    const annotations = { [Annotation.rotate]: 'db-password=1' };
    const objects = [buildLiveObject(Builtin.Secret, 'a-db-password', { digests: { password: digest('p') } })];
    const observe = (database: object) =>
      generatedPassword?.observe(createRenderContext({ spec: { database }, annotations, objects }));
    expect(observe({})?.action).toMatchObject({ verb: 'rotate' });
    const observation = observe({ secretName: 'mine' });
    expect(observation?.action?.verb).not.toBe('rotate');
    expect(observation).toMatchObject({
      health: 'ready',
      checkpointPatch: { handledRequests: { rotate: 'db-password=1' } },
    });
    expect(observation?.events).toMatchObject([
      { reason: 'UnknownRotation', message: mentioning('Secret/mine', 'spec.database.secretName') },
    ]);
  });

  it('is recorded and not repeated if it completed but the checkpoint was lost', () => {
    const observation = observeRequest('pw=1', done);
    expect(observation.action).toBeUndefined();
    expect(observation.checkpointPatch).toMatchObject({ handledRequests: { rotate: 'pw=1' } });
  });

  it('records the current digests together with the handled request', () => {
    expect(observeRequest('pw=1', done).checkpointPatch?.digests).toMatchObject({
      'pw/password': digest('v1'),
    });
  });

  it('skips a Secret that is unowned or lacks its key', () => {
    for (const live of [liveSecret({ annotations: { [Annotation.signature]: 'x' } }), liveSecret({}, {})])
      expect(observeScheduled(live, 1000 * hourMs).action).toBeUndefined();
  });
});

describe('a user-provided Secret', () => {
  const secret = userSecret<Spec>({ id: 'user', name: (spec) => spec.own, key: 'password', field: 'own' });
  const own = { spec: { own: 'mine' } };

  it.each([
    { description: 'not referenced', overrides: {}, expectedHealth: 'ready', reason: 'NotNeeded' },
    { description: 'missing', overrides: own, expectedHealth: 'blocked', reason: 'SecretNotFound' },
    {
      description: 'without its key',
      overrides: { ...own, objects: [buildLiveObject(Builtin.Secret, 'mine', { digests: { other: 'x' } })] },
      expectedHealth: 'blocked',
      reason: 'SecretKeyNotFound',
    },
    {
      description: 'present with a trailing newline in its value',
      overrides: {
        ...own,
        objects: [buildLiveObject(Builtin.Secret, 'mine', { digests: { password: 'x' }, invalidKeys: ['password'] })],
      },
      expectedHealth: 'blocked',
      reason: 'SecretInvalid',
    },
    {
      description: 'present',
      overrides: { ...own, objects: [buildLiveObject(Builtin.Secret, 'mine', { digests: { password: 'x' } })] },
      expectedHealth: 'ready',
      reason: 'Exists',
    },
  ])('is $expectedHealth if it is $description', ({ overrides, expectedHealth, reason }) => {
    const observation = secret.observe(createScope(overrides));
    expect(observation).toMatchObject({ health: expectedHealth, reason });
    expect(observation.action).toBeUndefined();
  });

  it('is watched by name only if the spec references it', () => {
    expect(secret.watches?.(createScope(own))).toEqual([
      { type: Builtin.Secret, ref: { namespace: 'ns', name: 'mine' } },
    ]);
    expect(secret.watches?.(createScope())).toEqual([]);
  });

  it('is reported as unreadable, not as missing, if the operator could not read it', () => {
    const observation = secret.observe(createScope({ ...own, unreadable: ['Secret/mine'] }));
    expect(observation).toMatchObject({ health: 'blocked', reason: 'SecretUnreadable' });
    expect(observation.message).not.toBe(secret.observe(createScope(own)).message);
  });

  it('is reported with its name, spec field and key if it is missing', () => {
    expect(secret.observe(createScope(own)).message).toEqual(mentioning('Secret/mine', 'spec.own', 'password'));
  });
});

describe('a configuration Secret', () => {
  const files = { 'a.conf': ['x = ', { secret: 'a-pw', key: 'password', encoding: 'ini' as const }] };
  const config = configSecret<Spec>({ id: 'config', files: () => files });
  const written = { 'a.conf': digest('rendered') };

  /** Returns the configuration Secret as the operator would have written it with the current password. */
  function rendered(overrides: { digests?: Record<string, string>; content?: string } = {}): KubeObject {
    const { action } = config.observe(createScope({ objects: [liveSecret()] }));
    if (action?.verb !== 'create') throw new Error('not written');
    const { metadata, ...rest } = action.object;
    const content = overrides.content ?? secretContentDigest({ digest }, { digests: written });
    return buildLiveObject(Builtin.Secret, 'a-config', {
      ...rest,
      metadata: { ...metadata, annotations: { ...metadata.annotations, [Annotation.content]: content } },
      digests: overrides.digests ?? written,
    });
  }

  it('waits for the passwords that it references', () => {
    expect(config.observe(createScope())).toMatchObject({
      health: 'blocked',
      reason: 'SecretNotReady',
      involvedObject: { kind: 'Secret', name: 'a-pw' },
    });
  });

  it('is not updated if nothing has changed', () => {
    const observation = config.observe(createScope({ objects: [liveSecret(), rendered()] }));
    expect(observation).toMatchObject({ health: 'ready', completed: true });
    expect(observation.action).toBeUndefined();
  });

  it.each([
    {
      description: 'a password in it changed',
      objects: () => [liveSecret({}, { password: digest('v2') }), rendered()],
      cause: 'desiredState',
    },
    {
      description: 'another client edited a file',
      objects: () => [liveSecret(), rendered({ digests: { 'a.conf': digest('edited') } })],
      cause: undefined,
    },
    {
      description: 'another client removed a file',
      objects: () => [liveSecret(), rendered({ digests: {} })],
      cause: undefined,
    },
  ])('is rewritten if $description', ({ objects, cause }) => {
    const { action } = config.observe(createScope({ objects: objects() }));
    expect(action).toMatchObject({ verb: 'apply', files });
    expect((action as { cause?: UpdateCause }).cause).toBe(cause);
  });

  it('has added files removed, and is recreated if it needs an update but is immutable', () => {
    const actionFor = (object: KubeObject) => config.observe(createScope({ objects: [liveSecret(), object] })).action;
    const action = actionFor(rendered({ digests: { ...written, b: digest('') } }));
    expect(action).toMatchObject({ verb: 'patch', revertsDrift: true, patch: { data: { b: null } } });
    expect(actionFor({ ...rendered(), immutable: true })).toBeUndefined();
    expect(actionFor({ ...rendered({ digests: {} }), immutable: true })).toMatchObject({
      verb: 'delete',
      ref: { name: 'a-config' },
    });
  });

  it('has a source digest that changes only with a file name, a template or a password', () => {
    const source = (overrides: ScopeOptions, templates: FileTemplates = files) =>
      configSourceDigest(createScope(overrides), () => templates);
    const first = source({ objects: [liveSecret()] });
    expect(source({ objects: [liveSecret({ labels: {} })] })).toBe(first);
    expect(source({ objects: [liveSecret({}, { password: digest('v2') })] })).not.toBe(first);
    expect(source({ objects: [liveSecret()] }, { 'a.conf': ['y = ', files['a.conf'][1] ?? ''] })).not.toBe(first);
    expect(source({ objects: [liveSecret()] }, { 'b.conf': files['a.conf'] })).not.toBe(first);
  });
});
