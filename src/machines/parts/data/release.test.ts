import { describe, expect, it } from 'vitest';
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
    { have: undefined, image: 'k:2024.1', said: 'release 2024.1 of image k:2024.1 is not known' },
    { have: undefined, image: 'k:2030.1', said: 'release 2030.1' },
    { have: undefined, image: 'k@sha256:00', release: '2024.2', said: 'release 2024.2' },
    { have: '2025.2', image: 'k:2025.1', said: 'the database is at release 2025.2, with which programs of 2025.1' },
    { have: '2025.1', image: 'k:2026.2', said: 'no way to 2026.2 at once; set spec.release to 2025.2 or 2026.1 first' },
    { have: '2025.2', image: 'k@sha256:00', release: '2026.2', said: 'set spec.release to 2026.1 first' },
  ])('refuses $image on $have', ({ have, image, release, said }) => {
    const blocked = refusedRelease(scope(image, have, release), image)?.blocked;
    expect(blocked).toMatchObject({ stalled: true, reason: 'ReleaseRefused', by: { kind: 'Keystone', name: 'a' } });
    expect(blocked?.message).toContain(said);
  });
});
