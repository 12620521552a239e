import { request } from 'node:http';
import { Readable, Writable } from 'node:stream';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createTestCluster } from '../test-fixtures.ts';
import { startSandboxHttpServer, streamEvents, type SandboxHttpServer } from './server.ts';

let world: ReturnType<typeof createTestCluster>;
let api: SandboxHttpServer;
beforeEach(async () => {
  world = createTestCluster({});
  api = await startSandboxHttpServer({ world });
});
afterEach(() => api.close());

/**
 * Sends a request with browser headers and returns the status code. Uses `node:http`, because `fetch` sets these
 * headers itself.
 */
function sendFaultRequest(method: string, headers: Record<string, string>): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    request(`${api.url}/sandbox/faults/slow:2`, { method, headers }, (response) => {
      response.resume();
      resolve(response.statusCode);
    })
      .on('error', reject)
      .end();
  });
}

it.each([{ Origin: 'https://elsewhere.example' }, { Host: 'elsewhere.example' }])(
  'rejects a cross-site request to start a fault: %j',
  async (headers) => {
    expect(await sendFaultRequest('POST', headers)).toBe(403);
    expect(world.faults.list).toEqual([]);
    expect(await sendFaultRequest('POST', {})).toBe(200);
    expect(world.faults.list).toHaveLength(1);
  },
);

it('does not leak a watch whose client disconnects under backpressure', async () => {
  const events = Readable.from(['first', 'second', 'third']);
  const stalledClient: Writable = new Writable({ highWaterMark: 1, write: () => void stalledClient.destroy() });
  await streamEvents(stalledClient, events);
  expect(events.destroyed).toBe(true);
});
