import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import { digest, live, marksOf, otherDigest, scopeWith } from '../../../test/support/scope.ts';
import { Builtin } from '../../kube/object.ts';
import { Annotation, Label, MANAGED_BY } from './annotations.ts';
import { conflictWith, isOwn, metadataFor, objectFor } from './ownership.ts';

const child = (holds: 'data' | 'nothing') =>
  metadataFor(scopeWith(), { id: 'api', type: Builtin.Deployment, holds, nameIn: () => 'a-api' }, 'api');

describe('what is made for a resource', () => {
  // detects-mutation: owner-is-not-controller
  it('is controlled by it: it goes with it, wakes it when it changes, and can be nobody else’s', () => {
    expect(child('nothing').ownerReferences).toEqual([
      {
        apiVersion: 'openstack.k8s.io/v1alpha1',
        kind: 'Keystone',
        name: 'a',
        uid: 'uid-of-a',
        controller: true,
        blockOwnerDeletion: true,
      },
    ]);
  });

  it('outlives it where it holds data, and bears whose it is', () => {
    expect(child('data')).not.toHaveProperty('ownerReferences');
    expect(child('data').annotations).toEqual(marksOf(Builtin.Deployment, 'a-api'));
  });

  it('is left out of backups where it can be made again, and only there', () => {
    const label = 'velero.io/exclude-from-backup';
    expect(child('nothing').labels).toHaveProperty([label], 'true');
    expect(child('data').labels).not.toHaveProperty([label]);
  });
});

const password = { id: 'pw', type: Builtin.Secret, holds: 'data', nameIn: () => 'a-pw' } as const;
const labels = { [Label.managedBy]: MANAGED_BY };
const secret = (annotations: Record<string, string>, metadata: object = {}) =>
  live(Builtin.Secret, 'a-pw', { metadata: { annotations, labels, ...metadata }, digests: { password: digest('v1') } });
const marks = marksOf(Builtin.Secret, 'a-pw');
const guessed = { [Annotation.owner]: 'Keystone/a' };
const reasonFor = (object: ReturnType<typeof secret>, given: Parameters<typeof scopeWith>[0] = {}) => {
  const scope = scopeWith(given);
  return conflictWith(scope, password, object, objectFor(scope, password, 'pw'))?.reason;
};

describe('an object of our name that nobody controls', () => {
  it('is ours with the proof of this resource and this name', () => {
    expect(reasonFor(secret(marks))).toBeUndefined();
  });

  it.each([
    { what: 'with the mark that anybody can guess', annotations: guessed },
    { what: 'with the proof of another name', annotations: marksOf(Builtin.Secret, 'a-other') },
    { what: 'with the proof of another sort of object', annotations: marksOf(Builtin.Service, 'a-pw') },
    { what: 'with the proof of another resource', annotations: marksOf(Builtin.Secret, 'a-pw', 'Keystone/b') },
    { what: 'with an invented proof', annotations: { ...guessed, [Annotation.proof]: '00000000:0000' } },
    { what: 'with the proof of another operator', annotations: { ...guessed, [Annotation.proof]: otherDigest('x') } },
  ])('is a stranger $what', ({ annotations }) => {
    expect(reasonFor(secret(annotations))).toBe('NameConflict');
  });

  it('is owned without a signature if the status records its contents', () => {
    const stored = { digests: { 'pw/password': digest('v1') } };
    expect(reasonFor(secret(guessed), { stored })).toBeUndefined();
    // The record beside the data says what anybody may have written there.
    expect(reasonFor(secret(guessed), { record: stored })).toBe('NameConflict');
    expect(reasonFor(secret(guessed), { stored: { digests: { 'pw/password': digest('v2') } } })).toBe('NameConflict');
    expect(reasonFor(secret(guessed), { stored: { digests: { 'other/password': digest('v1') } } })).toBe(
      'NameConflict',
    );
    expect(reasonFor(secret(guessed), { stored: {} })).toBe('NameConflict');
  });

  it('is a stranger without our label, whatever a status says that somebody has forged', () => {
    const stored = { digests: { 'pw/password': otherDigest('anything') } };
    expect(reasonFor(secret({}, { labels: { app: 'shop' } }), { stored })).toBe('NameConflict');
  });

  it('is ours where the operator lost its key: nothing made with it can be compared', () => {
    const stored = { digests: { 'pw/password': otherDigest('v1') } };
    expect(reasonFor(secret({ ...guessed, [Annotation.proof]: otherDigest('x') }), { stored })).toBeUndefined();
    expect(reasonFor(secret(marksOf(Builtin.Secret, 'a-other')), { stored })).toBe('NameConflict');
  });

  const asked = (adopt: string) => ({ annotations: { [Annotation.adopt]: adopt } });
  const handedTo = (resource: string) => ({ ...guessed, [Annotation.allowAdoptionBy]: resource });

  it('is taken over where the resource asks for that very object, which is handed over to it', () => {
    const given = secret(handedTo('Keystone/a'));
    expect(reasonFor(given, asked('Secret/a-pw=uid-of-a-pw'))).toBeUndefined();
    expect(reasonFor(given, asked('Secret/b=x, Secret/a-pw=uid-of-a-pw'))).toBeUndefined();
    for (const other of ['', 'Secret/a-pw', 'Secret/a-pw=', 'Secret/a-pw=another', 'Service/a-pw=uid-of-a-pw', 'all'])
      expect(reasonFor(given, asked(other))).toBe('NameConflict');
  });

  it('is not taken from people by who may change the resource alone', () => {
    for (const annotations of [guessed, handedTo(''), handedTo('Keystone/b'), handedTo('Glance/a')])
      expect(reasonFor(secret(annotations), asked('Secret/a-pw=uid-of-a-pw'))).toBe('NameConflict');
  });

  it('says what a person can do', () => {
    const scope = scopeWith();
    const found = conflictWith(scope, password, secret(guessed), objectFor(scope, password, 'pw'));
    expect(found?.message).toEqual(mentioning('openstack.k8s.io/adopt', 'Secret/a-pw=uid-of-a-pw'));
    expect(found?.message).toEqual(mentioning('openstack.k8s.io/allow-adoption-by', 'Keystone/a'));
    expect(found).toMatchObject({ stalled: true, settled: false });
  });
});

describe('an object of our name that somebody controls', () => {
  const owner = (uid: string, kind = 'Keystone', name = 'a') => ({
    ownerReferences: [{ apiVersion: 'x', kind, name, uid, controller: true }],
  });

  it.each([
    { what: 'by another resource', metadata: owner('other', 'Glance'), reason: 'NameConflict' },
    { what: 'by an earlier resource of this name', metadata: owner('older'), reason: 'Terminating' },
  ])('is not ours when it is controlled $what, whatever it bears', ({ metadata, reason }) => {
    const adopt = { annotations: { [Annotation.adopt]: 'Secret/a-pw=uid-of-a-pw' } };
    const annotations = { ...marks, [Annotation.allowAdoptionBy]: 'Keystone/a' };
    expect(reasonFor(secret(annotations, metadata), adopt)).toBe(reason);
  });

  it('is ours when that is this very resource, whatever it bears', () => {
    const service = { id: 's', type: Builtin.Service, holds: 'nothing', nameIn: () => 'a-s' } as const;
    const wanted = objectFor(scopeWith(), service, 's');
    expect(isOwn(live(Builtin.Service, 'a-s', { metadata: owner('uid-of-a') }), wanted)).toBe(true);
  });
});

describe('an object of ours into which somebody has written so much that it is not read', () => {
  it('stays as it is, and a person is told', () => {
    const found = { ...secret(marks), unreadBytes: 900_000 };
    const scope = scopeWith();
    expect(conflictWith(scope, password, found, objectFor(scope, password, 'pw'))).toMatchObject({
      reason: 'TooLarge',
      settled: true,
      stalled: true,
      message: mentioning('Secret/a-pw', '879 KiB'),
    });
  });
});
