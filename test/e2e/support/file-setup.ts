/** Gives each test file an empty cluster, so that a failure in one file cannot affect another. */
import { afterAll, beforeAll } from 'vitest';
import { startNode, stopNode } from './node.ts';
import { allTestedReleases } from './releases.ts';

beforeAll(() => startNode(allTestedReleases));
afterAll(() => stopNode());
