import { join } from 'node:path';

/**
 * The directory in which Node.js caches the compiled source files for `npm start` and the tests, unless
 * `NODE_COMPILE_CACHE` is set. The default of Node.js is in the temporary directory, to which other users can write.
 */
export const compileCacheDir = join(import.meta.dirname, '..', 'node_modules', '.cache', 'node');
