import { spawnSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { expectControlPlaneFeatures, startControlPlaneFixture } from '../../../../test/support/optional-service.ts';
import { isReady, keystoneStack } from '../../../../test/support/test-cluster.ts';
import { isGate } from '../../../../test/support/tier.ts';
import type { KindDefinition } from '../../engine/kind.ts';
import { Builtin } from '../../../kube/object.ts';

const recipe = readFileSync('docs/contributing/add-a-service.md', 'utf8');
const codeBlocks = (language: string): string[] =>
  Array.from(recipe.matchAll(new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 'gs')), ([, code = '']) => code);
const [definition = '', registryLine = ''] = codeBlocks('ts');
const [sample, controlPlane] = codeBlocks('yaml').map((text) => parse(text) as { spec: object });

/** A temporary copy of the source tree. The test applies the steps of docs/contributing/add-a-service.md to it. */
let folder: string;
let kinds: readonly KindDefinition[];

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'add-a-service-'));
  for (const path of ['src/machines', 'src/kube', 'src/pods', 'package.json'])
    cpSync(path, join(folder, path), { recursive: true });
  symlinkSync(resolve('node_modules'), join(folder, 'node_modules'));
  const tsconfig = { extends: resolve('tsconfig.json'), include: ['src/machines/index.ts'] };
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(tsconfig));

  mkdirSync(join(folder, 'src/machines/openstack/kinds/almanac'), { recursive: true });
  writeFileSync(join(folder, 'src/machines/openstack/kinds/almanac/index.ts'), definition);
  const registry = join(folder, 'src/machines/openstack/kinds/services.ts');
  // Register the example kind only if it is not registered yet. A contributor may already have followed
  // add-a-service.md in this working tree.
  if (!readFileSync(registry, 'utf8').includes(registryLine.trim())) appendFileSync(registry, registryLine);
  ({ kinds } = await import(join(folder, 'src/machines/index.ts')));
});
afterAll(() => rmSync(folder, { recursive: true }));

describe('the service in docs/contributing/add-a-service.md', () => {
  it('passes the type check', () => {
    const { status, stdout } = spawnSync('node_modules/.bin/tsc', ['-p', folder], { encoding: 'utf8' });
    expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
  });

  it('becomes Ready from its sample, and rejects its restricted options', async () => {
    const { cluster, waitFor } = await startControlPlaneFixture(kinds);
    for (const [kind, name] of keystoneStack) await cluster.apply(kind, name);
    await cluster.apply('RabbitMQ', 'rabbitmq');
    await cluster.apply('Almanac', 'almanac', sample?.spec);
    await waitFor(() => isReady(cluster.cr('Almanac', 'almanac')));
    for (const name of ['almanac-api', 'almanac-engine'])
      expect(cluster.get(Builtin.Deployment, name)?.status?.readyReplicas).toBe(1);
    for (const key of ['caldav_password', 'transport_url']) {
      const extraConfig = [{ file: 'almanac.conf', section: 'DEFAULT', key, value: 'x' }];
      await expect(cluster.apply('Almanac', 'almanac', { extraConfig })).rejects.toThrow(`option ${key} in section`);
    }
  });

  it.skipIf(isGate)(
    'gets HA, TLS, a network policy, least privilege, an ordered upgrade and a public endpoint',
    async () => {
      const fixture = await startControlPlaneFixture(kinds);
      await expectControlPlaneFeatures(fixture, { kind: 'Almanac', tlsPort: 13642, spec: controlPlane?.spec ?? {} });
    },
  );
});
