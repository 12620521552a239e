import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Plan } from '../../../src/tools/plan/schema.ts';
import { mergePatch } from '../../../src/tools/sandbox/json.ts';
import { spawnKubectlPlugin } from '../../support/plugin.ts';
import { kubectl, readClusterInfo } from './kubectl.ts';
import { controlPlaneNamespace, controlPlaneRef } from './minimal-control-plane.ts';

/** Merges `spec` into the last applied manifest of the control plane, and plans the result with the plugin. */
export async function planControlPlaneChange(spec: object): Promise<{ manifest: object; plan: Plan }> {
  const applied = await kubectl([
    'apply',
    'view-last-applied',
    '-n',
    controlPlaneNamespace,
    controlPlaneRef,
    '-o=json',
  ]);
  const manifest = mergePatch(JSON.parse(applied), { spec }) as object;
  const folder = mkdtempSync(join(tmpdir(), 'plan-'));
  const file = join(folder, 'cloud.json');
  writeFileSync(file, JSON.stringify(manifest));
  const { stdout, stderr } = await spawnKubectlPlugin(readClusterInfo().kubeconfig, 'plan', '-f', file, '-o', 'json')
    .exited;
  rmSync(folder, { recursive: true });
  if (stderr !== '') throw new Error(stderr);
  return { manifest, plan: Plan.parse(JSON.parse(stdout)) };
}
