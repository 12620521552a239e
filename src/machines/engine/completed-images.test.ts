import { describe, expect, it } from 'vitest';
import {
  digest,
  buildLiveObject,
  digestWithOtherKey,
  createRenderContext,
} from '../../../test/support/render-context.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { kinds } from '../index.ts';
import { trustedCompletedImages, signCompletedImages } from './completed-images.ts';
import { defaultOperatorConfig } from '../openstack/operator.ts';

const keystone = kinds.find(({ declaration }) => declaration.kind === 'Keystone')!;
const disallowedImage = 'registry.example/keystone:1';

const resource = (completed: Record<string, string>, signature?: string): KubeObject => ({
  ...createRenderContext().cr,
  status: {
    machine: {
      version: 1,
      value: { Provisioning: 'Ready' },
      checkpoint: { completed },
      ...(signature === undefined ? {} : { signature }),
    },
  },
});
const deployment = (image: string, uid: string): KubeObject =>
  buildLiveObject(Builtin.Deployment, 'a-api', {
    metadata: { ownerReferences: [{ apiVersion: 'x', kind: 'Keystone', name: 'a', uid, controller: true }] },
    spec: { template: { spec: { containers: [{ name: 'api', image }] } } },
  });
const trustedImages = (cr: KubeObject, ...objects: readonly KubeObject[]) =>
  trustedCompletedImages(keystone, cr, {
    ...createRenderContext({ objects }),
    digest,
    kinds: [keystone],
  });

describe('a completed image in the status', () => {
  const completed = { api: disallowedImage };
  const signature = signCompletedImages(digest, resource(completed), completed);

  it("is trusted if it has the operator's signature", () => {
    expect(trustedImages(resource(completed, signature))).toEqual(completed);
  });

  it.each([
    { description: 'without a signature', cr: resource(completed) },
    {
      description: 'with a signature from another key',
      cr: resource(completed, signCompletedImages(digestWithOtherKey, resource({}), completed)),
    },
    {
      description: 'with the signature of another checkpoint',
      cr: resource({ api: `${disallowedImage}-other` }, signature),
    },
  ])('is not trusted $description', ({ cr }) => {
    expect(trustedImages(cr)).toEqual({});
  });

  it('is trusted without a signature while the image still runs', () => {
    expect(trustedImages(resource(completed), deployment(disallowedImage, 'uid-of-a'))).toEqual(completed);
    expect(trustedImages(resource(completed), deployment('other:1', 'uid-of-a'))).toEqual({});
    expect(trustedImages(resource(completed), deployment(disallowedImage, 'uid-of-another'))).toEqual({});
  });

  it('is trusted without a signature if it is allowed and the kind has that resource ID', () => {
    const allowed = `${defaultOperatorConfig.imagePrefix}/keystone:1`;
    expect(trustedImages(resource({ api: allowed, zzz: allowed }))).toEqual({ api: allowed });
  });
});
