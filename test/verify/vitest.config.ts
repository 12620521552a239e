import { defineConfig } from 'vitest/config';
import node from '../node/vitest.config.ts';

/** `kubectl openstack verify` on a cloud that is broken on purpose, in real Pods; `npm run test:verify`. */
export default defineConfig({
  test: { ...node.test, include: ['test/verify/**/*.test.ts'], bail: 0, testTimeout: 900_000 },
});
