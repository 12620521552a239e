import { defineConfig } from 'vitest/config';
import node from '../node/vitest.config.ts';

/** A user of the cloud who is not in the cluster, with his own tools; `npm run test:outside`. */
export default defineConfig({ test: { ...node.test, include: ['test/outside/**/*.test.ts'] } });
