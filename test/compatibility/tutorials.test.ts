// @module-tag gate
import { it } from 'vitest';
import { followSandboxTutorials } from '../kubectl/tutorials.ts';
import { useBaselineTree } from './baseline.ts';

const tree = useBaselineTree();

it('runs the commands of the sandbox and diagnosis tutorials of version 0.3.0', () => followSandboxTutorials(tree));
