import { defineConfig } from 'vitest/config';
import node from '../node/vitest.config.ts';

/** What happens to a whole cloud after its bring-up, all of it; `npm run test:life`. */
export default defineConfig({
  test: {
    ...node.test,
    include: ['test/life/**/*.test.ts'],
    bail: process.env['KEEP_NODE'] === undefined ? 1 : 0,
  },
});
