import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import {
  digest,
  buildLiveObject,
  ownershipAnnotationsFor,
  digestWithOtherKey,
  createRenderContext,
} from '../../../test/support/scope.ts';
import { Builtin } from '../../kube/object.ts';
import { Annotation, Label, MANAGED_BY } from './annotations.ts';
import { findOwnershipConflict, isOwned, buildManagedMetadata, buildManagedObject } from './ownership.ts';

const metadataOf = (holds: 'data' | 'nothing') =>
  buildManagedMetadata(
    createRenderContext(),
    { id: 'api', type: Builtin.Deployment, holds, name: () => 'a-api' },
    'api',
  );

describe('what is made for a resource', () => {
  // detects-mutation: owner-is-not-controller
  it('is controlled by it: it goes with it, wakes it when it changes, and can be nobody else’s', () => {
    expect(metadataOf('nothing').ownerReferences).toEqual([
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
    expect(metadataOf('data')).not.toHaveProperty('ownerReferences');
    expect(metadataOf('data').annotations).toEqual(ownershipAnnotationsFor(Builtin.Deployment, 'a-api'));
  });

  it('is left out of backups where it can be made again, and only there', () => {
    const label = 'velero.io/exclude-from-backup';
    expect(metadataOf('nothing').labels).toHaveProperty([label], 'true');
    expect(metadataOf('data').labels).not.toHaveProperty([label]);
  });
});

const password = { id: 'pw', type: Builtin.Secret, holds: 'data', name: () => 'a-pw' } as const;
const labels = { [Label.managedBy]: MANAGED_BY };
const secret = (annotations: Record<string, string>, metadata: object = {}) =>
  buildLiveObject(Builtin.Secret, 'a-pw', {
    metadata: { annotations, labels, ...metadata },
    digests: { password: digest('v1') },
  });
const signedAnnotations = ownershipAnnotationsFor(Builtin.Secret, 'a-pw');
const ownerAnnotationOnly = { [Annotation.owner]: 'Keystone/a' };
const conflictReason = (
  object: ReturnType<typeof secret>,
  overrides: Parameters<typeof createRenderContext>[0] = {},
) => {
  const scope = createRenderContext(overrides);
  return findOwnershipConflict(scope, password, object, buildManagedObject(scope, password, 'pw'))?.reason;
};

describe('an object of our name that nobody controls', () => {
  it('is ours with the proof of this resource and this name', () => {
    expect(conflictReason(secret(signedAnnotations))).toBeUndefined();
  });

  it.each([
    { what: 'with the mark that anybody can guess', annotations: ownerAnnotationOnly },
    { what: 'with the proof of another name', annotations: ownershipAnnotationsFor(Builtin.Secret, 'a-other') },
    { what: 'with the proof of another sort of object', annotations: ownershipAnnotationsFor(Builtin.Service, 'a-pw') },
    {
      what: 'with the proof of another resource',
      annotations: ownershipAnnotationsFor(Builtin.Secret, 'a-pw', 'Keystone/b'),
    },
    { what: 'with an invented proof', annotations: { ...ownerAnnotationOnly, [Annotation.proof]: '00000000:0000' } },
    {
      what: 'with the proof of another operator',
      annotations: { ...ownerAnnotationOnly, [Annotation.proof]: digestWithOtherKey('x') },
    },
  ])('is a stranger $what', ({ annotations }) => {
    expect(conflictReason(secret(annotations))).toBe('NameConflict');
  });

  it('is owned without a signature if the status records its contents', () => {
    const stored = { digests: { 'pw/password': digest('v1') } };
    expect(conflictReason(secret(ownerAnnotationOnly), { stored })).toBeUndefined();
    // The record beside the data says what anybody may have written there.
    expect(conflictReason(secret(ownerAnnotationOnly), { checkpoint: stored })).toBe('NameConflict');
    expect(conflictReason(secret(ownerAnnotationOnly), { stored: { digests: { 'pw/password': digest('v2') } } })).toBe(
      'NameConflict',
    );
    expect(
      conflictReason(secret(ownerAnnotationOnly), { stored: { digests: { 'other/password': digest('v1') } } }),
    ).toBe('NameConflict');
    expect(conflictReason(secret(ownerAnnotationOnly), { stored: {} })).toBe('NameConflict');
  });

  it('is a stranger without our label, whatever a status says that somebody has forged', () => {
    const stored = { digests: { 'pw/password': digestWithOtherKey('anything') } };
    expect(conflictReason(secret({}, { labels: { app: 'shop' } }), { stored })).toBe('NameConflict');
  });

  it('is ours where the operator lost its key: nothing made with it can be compared', () => {
    const stored = { digests: { 'pw/password': digestWithOtherKey('v1') } };
    expect(
      conflictReason(secret({ ...ownerAnnotationOnly, [Annotation.proof]: digestWithOtherKey('x') }), { stored }),
    ).toBeUndefined();
    expect(conflictReason(secret(ownershipAnnotationsFor(Builtin.Secret, 'a-other')), { stored })).toBe('NameConflict');
  });

  const requestAdoption = (adopt: string) => ({ annotations: { [Annotation.adopt]: adopt } });
  const allowAdoptionBy = (resource: string) => ({ ...ownerAnnotationOnly, [Annotation.allowAdoptionBy]: resource });

  it('is taken over where the resource asks for that very object, which is handed over to it', () => {
    const adoptable = secret(allowAdoptionBy('Keystone/a'));
    expect(conflictReason(adoptable, requestAdoption('Secret/a-pw=uid-of-a-pw'))).toBeUndefined();
    expect(conflictReason(adoptable, requestAdoption('Secret/b=x, Secret/a-pw=uid-of-a-pw'))).toBeUndefined();
    for (const other of ['', 'Secret/a-pw', 'Secret/a-pw=', 'Secret/a-pw=another', 'Service/a-pw=uid-of-a-pw', 'all'])
      expect(conflictReason(adoptable, requestAdoption(other))).toBe('NameConflict');
  });

  it('is not taken from people by who may change the resource alone', () => {
    for (const annotations of [
      ownerAnnotationOnly,
      allowAdoptionBy(''),
      allowAdoptionBy('Keystone/b'),
      allowAdoptionBy('Glance/a'),
    ])
      expect(conflictReason(secret(annotations), requestAdoption('Secret/a-pw=uid-of-a-pw'))).toBe('NameConflict');
  });

  it('says what a person can do', () => {
    const scope = createRenderContext();
    const conflict = findOwnershipConflict(
      scope,
      password,
      secret(ownerAnnotationOnly),
      buildManagedObject(scope, password, 'pw'),
    );
    expect(conflict?.message).toEqual(mentioning('openstack.k8s.io/adopt', 'Secret/a-pw=uid-of-a-pw'));
    expect(conflict?.message).toEqual(mentioning('openstack.k8s.io/allow-adoption-by', 'Keystone/a'));
    expect(conflict).toMatchObject({ stalled: true, completed: false });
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
    const annotations = { ...signedAnnotations, [Annotation.allowAdoptionBy]: 'Keystone/a' };
    expect(conflictReason(secret(annotations, metadata), adopt)).toBe(reason);
  });

  it('is ours when that is this very resource, whatever it bears', () => {
    const service = { id: 's', type: Builtin.Service, holds: 'nothing', name: () => 'a-s' } as const;
    const wanted = buildManagedObject(createRenderContext(), service, 's');
    expect(isOwned(buildLiveObject(Builtin.Service, 'a-s', { metadata: owner('uid-of-a') }), wanted)).toBe(true);
  });
});

describe('an object of ours into which somebody has written so much that it is not read', () => {
  it('stays as it is, and a person is told', () => {
    const oversized = { ...secret(signedAnnotations), unreadBytes: 900_000 };
    const scope = createRenderContext();
    expect(findOwnershipConflict(scope, password, oversized, buildManagedObject(scope, password, 'pw'))).toMatchObject({
      reason: 'TooLarge',
      completed: true,
      stalled: true,
      message: mentioning('Secret/a-pw', '879 KiB'),
    });
  });
});
