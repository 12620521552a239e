import { expect, it } from 'vitest';
import { buildComponentPod, buildLiveObject, createRenderContext } from '../../../../test/support/render-context.ts';
import { Builtin } from '../../../kube/object.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { runsOtherImage } from './workload-images.ts';

const desired = 'example.org/api:build-42';
const workload = {
  id: 'api',
  type: Builtin.Deployment,
  name: () => 'a-api',
  desiredImage: () => desired,
} as unknown as ManagedResource<object>;

/** Evaluates a workload that has no record of a completed rollout. */
function isOutdated(templateImage: string, podImage: string): boolean {
  const template = { spec: { containers: [{ name: 'api', image: templateImage }] } };
  const objects = [
    buildLiveObject(Builtin.Deployment, 'a-api', { spec: { template } }),
    buildComponentPod('api', { containerStatuses: [{ name: 'api', image: podImage }] }),
  ];
  return runsOtherImage(createRenderContext({ objects }), workload);
}

it('does not end an upgrade between two builds when the record of the last rollout is missing', () => {
  const old = 'example.org/api:build-41';
  expect(isOutdated(old, old)).toBe(true);
  expect(isOutdated(desired, old)).toBe(true);
});

it.each(['mirror.example.org:5000/api:build-42', `${desired}@sha256:abc`, 'sha256:abc'])(
  'does not start an upgrade for a Pod that reports the desired image as %s',
  (image) => expect(isOutdated(desired, image)).toBe(false),
);
