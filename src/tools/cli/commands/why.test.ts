import { expect, it, onTestFinished } from 'vitest';
import { visibleText } from '../../../../test/support/messages.ts';
import { capturedStdout, connectTo, runCliCommand } from '../../../../test/support/terminal.ts';
import { createReadyCluster } from '../../../../test/support/test-cluster.ts';
import { startTestWebServer } from '../../../../test/support/web-server.ts';
import { loopbackAuthenticator } from '../../web/access/access.ts';

it('names the gate that delays a change in why and in the web UI, beside the fault of another resource', async () => {
  const cluster = await createReadyCluster([
    ['Memcached', 'held', {}],
    ['Memcached', 'broken', {}],
  ]);
  connectTo(cluster);
  const { world, clock } = cluster;
  const { view } = await cluster.start();
  onTestFinished(() => world.stop());
  world.faults.inject('pod-crash:broken-server');
  await cluster.patch('Memcached', 'held', { spec: { nodeSelector: { disk: 'none' } } });
  await clock.advance(30_000);

  await runCliCommand('why');
  const blocks = capturedStdout.split('\n\n');
  expect(blocks.find((block) => block.includes('Memcached/held'))).toMatch(/Gate: +rollout-check\n/);
  expect(blocks.find((block) => block.includes('Memcached/broken'))).not.toMatch(/Gate:/);

  const pages = await startTestWebServer(cluster, view, loopbackAuthenticator);
  onTestFinished(() => pages.close());
  const { text } = await pages.request('/resources/Memcached/default/held/summary');
  expect(visibleText(/id="gate-table".*?<\/table>/s.exec(text)?.[0] ?? '')).toMatch(
    /rollout-check ?apply Deployment\/held ?A change is held because of spec\.nodeSelector/,
  );
});
