import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import { createRenderContext } from '../../../../test/support/render-context.ts';
import { checkReleaseCompatibility } from './release-check.ts';

describe('checkReleaseCompatibility', () => {
  const createScope = (image: string, current?: string, release?: string) =>
    createRenderContext({
      spec: { image, release },
      ...(current === undefined ? {} : { checkpoint: { release: current } }),
    });

  it.each([
    { current: undefined, image: 'k:2025.1-x' },
    { current: '2025.1', image: 'k:2025.1-y' },
    { current: '2025.1', image: 'k@sha256:00' },
    { current: '', image: 'k:2025.1' },
    { current: '2025.1', image: 'k:2025.2' },
    { current: '2025.1', image: 'k:2026.1' },
    { current: '2025.2', image: 'k:2026.1' },
  ])('accepts $image on schema release "$current"', ({ current, image }) => {
    expect(checkReleaseCompatibility(createScope(image, current), image)).toBeUndefined();
  });

  it.each([
    { current: undefined, image: 'k:2024.1', mentions: ['k:2024.1', '2025.1', '2026.1'] },
    { current: undefined, image: 'k:2030.1', mentions: ['k:2030.1', '2025.1', '2026.1'] },
    { current: undefined, image: 'k@sha256:00', release: '2024.2', mentions: ['2024.2', 'k@sha256:00'] },
    { current: '2025.2', image: 'k:2025.1', mentions: ['k:2025.1', 'spec.release', '2025.2'] },
    { current: '2025.1', image: 'k:2026.2', mentions: ['2026.2', 'spec.release', '2025.2', '2026.1'] },
    { current: '2025.2', image: 'k@sha256:00', release: '2026.2', mentions: ['2026.2', 'spec.release', '2026.1'] },
  ])('rejects $image on schema release $current', ({ current, image, release, mentions }) => {
    const blocked = checkReleaseCompatibility(createScope(image, current, release), image)?.blocked;
    expect(blocked).toMatchObject({
      stalled: true,
      reason: 'IncompatibleRelease',
      involvedObject: { kind: 'Keystone', name: 'a' },
    });
    expect(blocked?.message).toEqual(mentioning(...mentions));
  });
});
