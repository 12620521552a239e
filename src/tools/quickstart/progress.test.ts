import { expect, it } from 'vitest';
import { describePull } from './progress.ts';

it.each([
  ['Pulling image "a/b:1"', 'Pulling a/b:1'],
  ['Successfully pulled image "a/b:1" in 2.1s (2.1s including waiting). Image size: 5 bytes.', 'Pulled a/b:1'],
  ['Failed to pull image "a/b:1": not found', 'Failed to pull image "a/b:1": not found'],
  ['Container image "a/b:1" already present on machine', undefined],
])('describes the Event %s', (note, line) => expect(describePull(note)).toBe(line));
