import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../test/support/messages.ts';
import {
  digest,
  buildLiveObject,
  ownershipAnnotationsFor,
  digestWithOtherKey,
  createRenderContext,
} from '../../../test/support/render-context.ts';
import { Builtin } from '../../kube/object.ts';
import { Label } from './annotations.ts';
import { findOwnershipConflict, isOwned, buildManagedMetadata, buildManagedObject } from './ownership.ts';
import { Annotation, MANAGED_BY, openStackOperator } from '../openstack/operator.ts';

const metadataOf = (retain: boolean) =>
  buildManagedMetadata(
    createRenderContext(),
    { id: 'api', type: Builtin.Deployment, retain, name: () => 'a-api' },
    'api',
  );

describe('the metadata of a managed resource', () => {
  it('has a controller reference to the custom resource', () => {
    expect(metadataOf(false).ownerReferences).toEqual([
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

  it('has a signature but no owner reference if the object holds data', () => {
    expect(metadataOf(true)).not.toHaveProperty('ownerReferences');
    expect(metadataOf(true).annotations).toEqual(ownershipAnnotationsFor(Builtin.Deployment, 'a-api'));
  });

  it('excludes the object from backups only if it can be recreated', () => {
    const label = 'velero.io/exclude-from-backup';
    expect(metadataOf(false).labels).toHaveProperty([label], 'true');
    expect(metadataOf(true).labels).not.toHaveProperty([label]);
  });
});

const password = { id: 'pw', type: Builtin.Secret, retain: true, name: () => 'a-pw' } as const;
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

describe('an existing object without a controller', () => {
  it('is owned if it is signed for this custom resource and this name', () => {
    expect(conflictReason(secret(signedAnnotations))).toBeUndefined();
  });

  it.each([
    { description: 'with only the guessable owner annotation', annotations: ownerAnnotationOnly },
    {
      description: 'with the signature of another name',
      annotations: ownershipAnnotationsFor(Builtin.Secret, 'a-other'),
    },
    {
      description: 'with the signature of another kind of object',
      annotations: ownershipAnnotationsFor(Builtin.Service, 'a-pw'),
    },
    {
      description: 'with the signature of another resource',
      annotations: ownershipAnnotationsFor(Builtin.Secret, 'a-pw', 'Keystone/b'),
    },
    {
      description: 'with a forged signature',
      annotations: { ...ownerAnnotationOnly, [Annotation.signature]: '00000000:0000' },
    },
    {
      description: 'with the signature of another operator',
      annotations: { ...ownerAnnotationOnly, [Annotation.signature]: digestWithOtherKey('x') },
    },
  ])('is a name conflict $description', ({ annotations }) => {
    expect(conflictReason(secret(annotations))).toBe('NameConflict');
  });

  it('is owned without a signature if the status records its contents', () => {
    const stored = { digests: { 'pw/password': digest('v1') } };
    expect(conflictReason(secret(ownerAnnotationOnly), { stored })).toBeUndefined();
    // Digests prove ownership only if they come from the status. Here they come from the checkpoint annotation, which
    // anyone with write access to the Secret can set.
    expect(conflictReason(secret(ownerAnnotationOnly), { checkpoint: stored })).toBe('NameConflict');
    expect(conflictReason(secret(ownerAnnotationOnly), { stored: { digests: { 'pw/password': digest('v2') } } })).toBe(
      'NameConflict',
    );
    expect(
      conflictReason(secret(ownerAnnotationOnly), { stored: { digests: { 'other/password': digest('v1') } } }),
    ).toBe('NameConflict');
    expect(conflictReason(secret(ownerAnnotationOnly), { stored: {} })).toBe('NameConflict');
  });

  it('is a name conflict without the managed-by label, even if a forged status lists it', () => {
    const stored = { digests: { 'pw/password': digestWithOtherKey('anything') } };
    expect(conflictReason(secret({}, { labels: { app: 'shop' } }), { stored })).toBe('NameConflict');
  });

  it('is owned after the operator lost its digest key, because old digests cannot be compared', () => {
    const stored = { digests: { 'pw/password': digestWithOtherKey('v1') } };
    expect(
      conflictReason(secret({ ...ownerAnnotationOnly, [Annotation.signature]: digestWithOtherKey('x') }), { stored }),
    ).toBeUndefined();
    expect(conflictReason(secret(ownershipAnnotationsFor(Builtin.Secret, 'a-other')), { stored })).toBe('NameConflict');
  });

  const requestAdoption = (adopt: string) => ({ annotations: { [Annotation.adopt]: adopt } });
  const allowAdoptionBy = (resource: string) => ({ ...ownerAnnotationOnly, [Annotation.allowAdoptionBy]: resource });

  it('is adopted if the custom resource lists its UID and the object allows the adoption', () => {
    const adoptable = secret(allowAdoptionBy('Keystone/a'));
    expect(conflictReason(adoptable, requestAdoption('Secret/a-pw=uid-of-a-pw'))).toBeUndefined();
    expect(conflictReason(adoptable, requestAdoption('Secret/b=x, Secret/a-pw=uid-of-a-pw'))).toBeUndefined();
    for (const other of ['', 'Secret/a-pw', 'Secret/a-pw=', 'Secret/a-pw=another', 'Service/a-pw=uid-of-a-pw', 'all'])
      expect(conflictReason(adoptable, requestAdoption(other))).toBe('NameConflict');
  });

  it('is not adopted if only the custom resource requests it', () => {
    for (const annotations of [
      ownerAnnotationOnly,
      allowAdoptionBy(''),
      allowAdoptionBy('Keystone/b'),
      allowAdoptionBy('Glance/a'),
    ])
      expect(conflictReason(secret(annotations), requestAdoption('Secret/a-pw=uid-of-a-pw'))).toBe('NameConflict');
  });

  it('explains how to adopt it in the conflict message', () => {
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

describe('an existing object with a controller', () => {
  const owner = (uid: string, kind = 'Keystone', name = 'a') => ({
    ownerReferences: [{ apiVersion: 'x', kind, name, uid, controller: true }],
  });

  it.each([
    { description: 'by another resource', metadata: owner('other', 'Glance'), reason: 'NameConflict' },
    { description: 'by an earlier resource of this name', metadata: owner('older'), reason: 'Terminating' },
  ])('is not owned when it is controlled $description, regardless of its annotations', ({ metadata, reason }) => {
    const adopt = { annotations: { [Annotation.adopt]: 'Secret/a-pw=uid-of-a-pw' } };
    const annotations = { ...signedAnnotations, [Annotation.allowAdoptionBy]: 'Keystone/a' };
    expect(conflictReason(secret(annotations, metadata), adopt)).toBe(reason);
  });

  it('is owned without a signature if this custom resource is the controller', () => {
    const service = { id: 's', type: Builtin.Service, retain: false, name: () => 'a-s' } as const;
    const wanted = buildManagedObject(createRenderContext(), service, 's');
    expect(
      isOwned(openStackOperator, buildLiveObject(Builtin.Service, 'a-s', { metadata: owner('uid-of-a') }), wanted),
    ).toBe(true);
  });
});

describe('an owned object that is too large to read', () => {
  it('is left unchanged and reported as stalled', () => {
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
