import { describe, expect, it } from 'vitest';
import { createRenderContext } from '../../../test/support/render-context.ts';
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
    { what: 'the default for a new resource', expected: defaultRelease },
    {
      what: 'spec.release if it is set',
      spec: { release: '2025.2' },
      record: { release: '2025.1' },
      expected: '2025.2',
    },
    {
      what: 'the release in the tag of spec.image',
      spec: { image: 'k:2026.2-x' },
      record: { release: '2025.1' },
      expected: '2026.2',
    },
    {
      what: 'the schema release if the image has no tag',
      spec: { image: 'k@sha256:00' },
      record: { release: '2025.2', completed: deployedImages },
      expected: '2025.2',
    },
    { what: 'the release of the deployed images', record: { completed: deployedImages }, expected: '2025.1' },
    {
      what: 'the release of the deployed images after the data was replaced',
      record: { release: '', completed: deployedImages },
      expected: '2025.1',
    },
    {
      what: 'the default if the deployed image has no release in its tag',
      record: { completed: { api: 'k:latest' } },
      expected: defaultRelease,
    },
  ])('returns $description', ({ spec = {}, record = {}, expected }) => {
    expect(desiredRelease(createRenderContext({ spec, checkpoint: record }))).toBe(expected);
  });
});

it('the default release is a SLURP release', () => {
  expect(supportedReleases[defaultRelease]?.slurp).toBe(true);
});
