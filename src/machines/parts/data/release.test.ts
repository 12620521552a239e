import { describe, expect, it } from 'vitest';
import { mentioning } from '../../../../test/support/messages.ts';
import { scopeWith } from '../../../../test/support/scope.ts';
import { refusedRelease } from './release.ts';

describe('refusedRelease', () => {
  const scope = (image: string, have?: string, release?: string) =>
    scopeWith({ spec: { image, release }, ...(have === undefined ? {} : { record: { release: have } }) });

  it.each([
    { have: undefined, image: 'k:2025.1-x' },
    { have: '2025.1', image: 'k:2025.1-y' },
    { have: '2025.1', image: 'k@sha256:00' },
    { have: '', image: 'k:2025.1' },
    { have: '2025.1', image: 'k:2025.2' },
    { have: '2025.1', image: 'k:2026.1' },
    { have: '2025.2', image: 'k:2026.1' },
  ])('lets $image be rolled out on "$have"', ({ have, image }) => {
    expect(refusedRelease(scope(image, have), image)).toBeUndefined();
  });

  it.each([
    { have: undefined, image: 'k:2024.1', data: ['k:2024.1', '2025.1', '2026.1'] },
    { have: undefined, image: 'k:2030.1', data: ['k:2030.1', '2025.1', '2026.1'] },
    { have: undefined, image: 'k@sha256:00', release: '2024.2', data: ['2024.2', 'k@sha256:00'] },
    { have: '2025.2', image: 'k:2025.1', data: ['k:2025.1', 'spec.release', '2025.2'] },
    { have: '2025.1', image: 'k:2026.2', data: ['2026.2', 'spec.release', '2025.2', '2026.1'] },
    { have: '2025.2', image: 'k@sha256:00', release: '2026.2', data: ['2026.2', 'spec.release', '2026.1'] },
  ])('refuses $image on $have', ({ have, image, release, data }) => {
    const blocked = refusedRelease(scope(image, have, release), image)?.blocked;
    expect(blocked).toMatchObject({
      stalled: true,
      reason: 'IncompatibleRelease',
      by: { kind: 'Keystone', name: 'a' },
    });
    expect(blocked?.message).toEqual(mentioning(...data));
  });
});
