import { it } from 'vitest';
import { followSandboxTutorials } from './tutorials.ts';

it('runs the commands of the sandbox and diagnosis tutorials', () => followSandboxTutorials('.'));
