import { systemClock } from '../../src/runtime/system.ts';
import { startSandboxHttpServer } from '../../src/tools/sandbox/http/server.ts';
import { seededRandom } from '../../src/tools/sandbox/test-fixtures.ts';
import { startSimulatedCluster } from '../../src/tools/sandbox/cluster.ts';
import { createHttpConnection, type ApiServerTarget } from './http.ts';

/** Starts the sandbox API server and its controllers on a free local port. */
export async function startSandboxTarget(): Promise<ApiServerTarget> {
  const world = startSimulatedCluster({ clock: systemClock, random: seededRandom() });
  const server = await startSandboxHttpServer({ world });
  const connection = createHttpConnection({ url: server.url });
  return {
    ...connection,
    name: 'the sandbox',
    waitTimeoutMs: 8_000,
    close: async () => {
      connection.end();
      await server.close();
      world.stop();
    },
  };
}
