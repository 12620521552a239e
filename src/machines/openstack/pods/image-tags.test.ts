import { expect, it } from 'vitest';
import { defaultOperatorConfig } from '../operator.ts';
import { resolveImage } from './image-tags.ts';

it.each([
  ['ubuntu', '2026.2', 'ubuntu-noble'],
  ['ubuntu-noble', '2025.1', 'ubuntu-noble'],
  ['debian', '2025.2', 'debian-bookworm'],
  ['debian', '2026.2', 'debian-trixie'],
  ['debian-bookworm', '2026.1', 'debian-trixie'],
  ['debian-trixie', '2025.2', 'debian-bookworm'],
  ['rocky', '2025.1', 'rocky-9'],
  ['rocky-9', '2025.2', 'rocky-10'],
  ['debian-aarch64', '2025.1', 'debian-bookworm-aarch64'],
  ['debian-bookworm-aarch64', '2026.1', 'debian-trixie-aarch64'],
  ['debian-bookworm-site', '2026.1', 'debian-bookworm-site'],
  ['site', '2026.1', 'site'],
])('--distro %s selects the tag %s-%s', (distro, release, suffix) => {
  const image = resolveImage({ ...defaultOperatorConfig, distro }, {}, 'nova-api', release);
  expect(image).toBe(`quay.io/openstack.kolla/nova-api:${release}-${suffix}`);
});
