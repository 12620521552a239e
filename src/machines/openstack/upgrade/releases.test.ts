import { describe, expect, it } from 'vitest';
import { createRenderContext } from '../../../../test/support/render-context.ts';
import { desiredRelease, releaseInImageTag, supportedReleases, defaultRelease } from './releases.ts';

describe('releaseInImageTag', () => {
  it.each([
    { image: 'quay.io/openstack.kolla/keystone:2025.1-ubuntu-noble', release: '2025.1' },
    { image: 'keystone:2024.2', release: '2024.2' },
    { image: 'mirror.local:5000/kolla/keystone:2025.1', release: '2025.1' },
    { image: 'keystone:2024.2-x@sha256:0123', release: '2024.2' },
    { image: 'keystone@sha256:2024.2' },
    { image: 'mirror.local:5000/keystone' },
    { image: 'keystone' },
    { image: 'keystone:latest' },
    { image: 'keystone:v2025.1' },
    { image: 'keystone:2025.10' },
    { image: 'keystone:20251' },
  ])('returns $release for $image', ({ image, release }) => {
    expect(releaseInImageTag(image)).toBe(release);
  });
});

describe('desiredRelease', () => {
  const deployedImages = { api: 'mirror/keystone:2025.1-ubuntu-noble' };

  it.each([
    { description: 'the default for a new resource', expected: defaultRelease },
    {
      description: 'spec.release if it is set',
      spec: { release: '2025.2' },
      checkpoint: { release: '2025.1' },
      expected: '2025.2',
    },
    {
      description: 'the release in the tag of spec.image',
      spec: { image: 'k:2026.2-x' },
      checkpoint: { release: '2025.1' },
      expected: '2026.2',
    },
    {
      description: 'the schema release if the image has no tag',
      spec: { image: 'k@sha256:00' },
      checkpoint: { release: '2025.2', completed: deployedImages },
      expected: '2025.2',
    },
    {
      description: 'the release of the deployed images',
      checkpoint: { completed: deployedImages },
      expected: '2025.1',
    },
    {
      description: 'the release of the deployed images after the data was replaced',
      checkpoint: { release: '', completed: deployedImages },
      expected: '2025.1',
    },
    {
      description: 'the default if the deployed image has no release in its tag',
      checkpoint: { completed: { api: 'k:latest' } },
      expected: defaultRelease,
    },
  ])('returns $description', ({ spec = {}, checkpoint = {}, expected }) => {
    expect(desiredRelease(createRenderContext({ spec, checkpoint }))).toBe(expected);
  });
});

it('the default release is a SLURP release', () => {
  expect(supportedReleases[defaultRelease]?.slurp).toBe(true);
});
