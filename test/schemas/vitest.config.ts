import { defineConfig } from 'vitest/config';
import node from '../node/vitest.config.ts';

/** Whether services of a release work on the schemas of a newer one, without a node; `npm run test:schemas`. */
export default defineConfig({
  test: { ...node.test, include: ['test/schemas/**/*.test.ts'], globalSetup: [], bail: 0, testTimeout: 900_000 },
});
