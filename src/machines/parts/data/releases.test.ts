import { describe, expect, it } from 'vitest';
import { createRenderContext } from '../../../../test/support/scope.ts';
import { desiredRelease, releaseInImageTag, supportedReleases, defaultRelease } from './releases.ts';

describe('releaseInTag', () => {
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
  ])('of $image is $release', ({ image, release }) => {
    expect(releaseInImageTag(image)).toBe(release);
  });
});

describe('releaseFor', () => {
  const deployedImages = { api: 'mirror/keystone:2025.1-ubuntu-noble' };

  it.each([
    { what: 'the standard where nothing is yet', expected: defaultRelease },
    { what: 'what the spec says', spec: { release: '2025.2' }, record: { release: '2025.1' }, expected: '2025.2' },
    { what: 'that of the image', spec: { image: 'k:2026.2-x' }, record: { release: '2025.1' }, expected: '2026.2' },
    {
      what: 'that of the schema',
      spec: { image: 'k@sha256:00' },
      record: { release: '2025.2', completed: deployedImages },
      expected: '2025.2',
    },
    { what: 'that of what ran', record: { completed: deployedImages }, expected: '2025.1' },
    {
      what: 'that of what ran where the data is new',
      record: { release: '', completed: deployedImages },
      expected: '2025.1',
    },
    {
      what: 'the standard where an image of no release ran',
      record: { completed: { api: 'k:latest' } },
      expected: defaultRelease,
    },
  ])('is $what', ({ spec = {}, record = {}, expected }) => {
    expect(desiredRelease(createRenderContext({ spec, checkpoint: record }))).toBe(expected);
  });
});

it('a new cloud is of a release that is supported for long', () => {
  expect(supportedReleases[defaultRelease]?.slurp).toBe(true);
});
