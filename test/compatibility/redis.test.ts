import { join } from 'node:path';
import { describe } from 'vitest';
import { useBaselineTree } from './baseline.ts';

const tree = useBaselineTree();

// The import registers the tests of that file.
describe('the Redis example of version 0.3.0', () => import(join(tree, 'examples/redis/redis.sim.test.ts')));
