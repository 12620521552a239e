import { describe } from 'vitest';
import { z } from 'zod';
import { messageThrownBy, snapshotMessages } from '../../../test/support/messages.ts';
import { live, marksOf, now, scopeWith } from '../../../test/support/scope.ts';
import { api, scope, stored } from '../../../test/support/some-workload.ts';
import { Builtin } from '../../kube/object.ts';
import { keystone } from '../keystone.ts';
import { mariadb } from '../mariadb.ts';
import { job } from '../parts/pods/job.ts';
import { Annotation } from './annotations.ts';
import { misread } from './asked.ts';
import type { Child } from './child.ts';
import { crdFor } from './documents/crd.ts';
import { lookAt, toleratedIn } from './images.ts';
import { defineKind, type Kind } from './kind.ts';
import { emptyLedger } from './ledger.ts';
import { Locks } from './locks.ts';
import { fact, type Facts } from './machine/facts.ts';
import { evaluate } from './machine/terms.ts';
import type { View } from './observe.ts';
import { conflictWith, objectFor } from './ownership.ts';
import { passages, statusFor } from './status/status.ts';
import { fill, iniValue, type SecretRef } from './text.ts';

describe('invalid annotation', () => {
  const warning = (kind: Kind, name: keyof typeof Annotation, value: string) =>
    misread(kind, live(kind.type, 'a', { metadata: { annotations: { [Annotation[name]]: value } } }))[0]?.message;

  snapshotMessages({
    paused: () => warning(keystone, 'paused', 'yes'),
    'accept-data': () => warning(keystone, 'acceptData', 'true'),
    adopt: () => warning(keystone, 'adopt', 'a-config'),
    'retry on a kind without Jobs': () => warning(mariadb, 'retry', 'now'),
  });
});

describe('unsupported CRD schema', () => {
  const error = (field: z.ZodType) => {
    const declaration = { kind: 'Test', plural: 'tests', about: 'For tests.', spec: z.strictObject({ field }) };
    return messageThrownBy(() => crdFor(defineKind(declaration, { version: 1, steps: {} })));
  };

  snapshotMessages({
    'unbounded string': () => error(z.string().default('')),
    'unbounded number': () => error(z.number().default(1)),
    union: () => error(z.union([z.boolean(), z.string().max(2)]).default(true)),
  });
});

describe('image that is not allowed', () => {
  const child = api as Child<unknown>;
  const spec = { image: 'registry.example/api:1' };
  const running = { spec, objects: [stored(api, spec)] };
  const ranBefore = { ...running, stored: { completed: { api: spec.image } } };
  const tolerated = (workload: Child<unknown>) => toleratedIn({ ...keystone, children: [workload] }, scope(ranBefore));

  snapshotMessages({
    'new workload': () => lookAt(keystone, scope({ spec }), child).message,
    'existing workload': () => lookAt(keystone, scope({ spec, objects: [stored(api)] }), child).message,
    'workload that already runs it': () => tolerated(child),
    'privileged workload that already runs it': () => tolerated({ ...child, isPrivileged: true }),
  });
});

describe('ownership conflict', () => {
  const child = { id: 'pw', type: Builtin.Secret, holds: 'data', nameIn: () => 'a-pw' } as const;
  const conflict = (fields: Record<string, unknown>) =>
    conflictWith(scopeWith(), child, live(Builtin.Secret, 'a-pw', fields), objectFor(scopeWith(), child, 'pw'))
      ?.message;
  const ownerReferences = [{ apiVersion: 'x', kind: 'Helm', name: 'h', uid: 'other', controller: true }];

  snapshotMessages({
    'unowned object': () => conflict({}),
    'object of another controller': () => conflict({ metadata: { ownerReferences } }),
    'oversized object': () =>
      conflict({ metadata: { annotations: marksOf(Builtin.Secret, 'a-pw') }, unreadBytes: 900_000 }),
  });
});

describe('progress', () => {
  const todo = fact('todo');
  const facts = (lifecycle: Facts['lifecycle']): Facts => ({
    lifecycle,
    steps: Object.fromEntries(keystone.stepNames.map((name) => [name, fact('todo', '<step message>')])),
    deletion: { Unreferenced: todo, Stopped: todo, CleanedUp: todo, Removed: todo },
  });
  const view = (lifecycle: Facts['lifecycle']): View => ({
    facts: facts(lifecycle),
    dues: new Map(),
    ledger: emptyLedger,
    attempts: {},
    notes: [],
    wakeAt: undefined,
    foreign: [],
    unexplained: [],
    kindStatus: {},
    serving: { is: true, reason: 'Serving', message: '' },
  });
  const decision = { state: 'Pending', crossed: [], effects: [], why: [] };
  const condition = (lifecycle: Facts['lifecycle'], wanted: string) => {
    const { conditions } = statusFor(keystone, scopeWith().cr, view(lifecycle), decision, now, []);
    return conditions.find(({ type }) => type === wanted)?.message;
  };
  const transition = (...terms: Parameters<typeof evaluate>[0][]) =>
    passages({ ...decision, crossed: [{ from: 'A', to: 'B', terms }] }, view('live'), now)[0]?.why;
  const program = () => ({ name: 'job', image: 'job:1', user: 1, command: ['run'], mounts: [] });
  const jobs = ['create', 'sync'].map((id) => job<unknown>({ id, alone: 'database', key: () => ({}), program }));

  snapshotMessages({
    'step that waits for an earlier step': () => condition('live', 'Deployed'),
    'Ready condition while paused': () => condition('paused', 'Ready'),
    'Paused condition': () => condition('paused', 'Paused'),
    'lifecycle guard': () => evaluate({ name: 'not', is: 'deleting' }, facts('paused')).because,
    'lifecycle transition': () => transition({ name: 'lifecycle', is: 'live' }),
    'unguarded transition': () => transition(),
    'Job that waits for a lock': () => {
      const locks = new Locks(jobs, scopeWith());
      return jobs.map((child) => locks.guard(child, child.look(scopeWith())))[1]?.message;
    },
  });
});

describe('value that a configuration file cannot hold', () => {
  const error = (as: SecretRef['as'], value: string) =>
    messageThrownBy(() => fill([{ secret: 'mine', key: 'password', as }], () => value));

  snapshotMessages({
    'line break in a Secret': () => error('ini', 'a\nb'),
    'line break in an option': () => messageThrownBy(() => iniValue('a\nb')),
    'non-ASCII password': () => error('sql', 'pässwort'),
    'empty password': () => error('sql', ''),
    'long password': () => error('option', 'x'.repeat(1025)),
    'lone surrogate': () => error('url', 'x\ud83d'),
  });
});
