import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runCli } from '../../src/tools/cli/run.ts';
import { loopbackAuthenticator } from '../../src/tools/web/access/access.ts';
import { createTestCli } from '../support/cli.ts';
import { startComputeCluster } from '../support/compute-cluster.ts';
import { startTestWebServer } from '../support/web-server.ts';

async function startCloud(length: number) {
  const cloud = await startComputeCluster(
    {},
    Array.from({ length }, (_, index) => `n${index + 10}`),
  );
  onTestFinished(cloud.stop);
  await cloud.clock.advance(60_000);
  return cloud;
}

it('shortens the per-node objects on the page of Nova, and can show all of them', async () => {
  const cloud = await startCloud(12);
  const server = await startTestWebServer(cloud, cloud.getView(), loopbackAuthenticator);
  onTestFinished(() => server.close());
  const path = '/resources/Nova/default/c-nova/resources';
  const { text } = await server.request(path);
  expect(text).toContain(`${path}?all=true`);
  expect(text).toContain('>c-nova-scheduler<');
  expect(text).not.toContain('drain-guard-n21');
  expect((await server.request(`${path}?all=true`)).text).toContain('drain-guard-n21');
});

it('shows the drain guards of all nodes as one row of a plan', async () => {
  const cloud = await startCloud(12);
  const folder = mkdtempSync(join(tmpdir(), 'plan-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const { apiVersion, kind, spec } = structuredClone(cloud.controlPlane()!);
  Object.assign((spec as { nova: object }).nova, { podLabels: { team: 'compute' } });
  writeFileSync(join(folder, 'cloud.json'), JSON.stringify({ apiVersion, kind, metadata: { name: 'c' }, spec }));
  let output = '';
  const cli = createTestCli({ client: cloud.admin, clock: cloud.clock } as never, (text) => (output += text));
  await runCli(['plan', '-f', join(folder, 'cloud.json')], cli);
  expect(output.match(/drain-guard.*/g), output).toEqual([expect.stringContaining('12 nodes')]);
});
