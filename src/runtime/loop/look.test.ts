import { readFileSync } from 'node:fs';
import { beforeAll, expect, it, vi } from 'vitest';
import { parse } from 'yaml';
import { isReady, testCloud, type TestCloud } from '../../../test/support/cloud.ts';
import type { KubeObject, ResourceType } from '../../kube/object.ts';
import type { Digest } from '../../machines/engine/digest.ts';
import { nova } from '../../machines/nova.ts';
import { novaFiles } from '../../machines/parts/openstack/nova-files.ts';

vi.mock('../../machines/parts/openstack/nova-files.ts', async (original) => {
  const real = await original<typeof import('../../machines/parts/openstack/nova-files.ts')>();
  return { ...real, novaFiles: vi.fn(real.novaFiles) };
});

const digested = vi.hoisted((): string[] => []);

vi.mock('../caches/slim.ts', async (original) => {
  const real = await original<typeof import('../caches/slim.ts')>();
  const slimmer = (digest: Digest) => (type: ResourceType) => (object: KubeObject) => {
    if (object.kind === 'Secret') digested.push(`${object.metadata.name} ${object.metadata.resourceVersion}`);
    return real.slimmer(digest)(type)(object);
  };
  return { ...real, slimmer };
});

let parses = 0;
let cloud: TestCloud;
let looks = 0;
const reconciled: string[] = [];

beforeAll(async () => {
  const parsing = vi.spyOn(nova.declaration.spec, 'safeParse');
  cloud = await testCloud();
  const outcome = (kind: string): void => {
    reconciled.push(kind);
    if (kind === 'Nova') looks += 1;
  };
  await cloud.start({ hooks: { outcome } });
  const { spec } = parse(readFileSync('samples/controlplane-minimal.yaml', 'utf8')) as { spec: object };
  await cloud.apply('OpenStackControlPlane', 'cloud', spec);
  expect(await cloud.clock.until(() => isReady(cloud.cr('OpenStackControlPlane', 'cloud')), 600_000)).toBe(true);
  await cloud.clock.advance(60_000);
  parses = parsing.mock.calls.length;
});

it('parses a spec once as it is stored and once as its control plane wants it, however often its status is written', () => {
  expect(looks).toBeGreaterThan(10);
  expect(parses).toBe(2);
});

it('looks at a Memcached as it is made and as its Pod comes up: not for its own writes, nor for the five that come to use it', () => {
  expect(reconciled.filter((kind) => kind === 'Memcached').length).toBeLessThanOrEqual(3);
});

it('digests each version of a Secret once, though the answer and the watch both tell of it', () => {
  expect(digested.length).toBeGreaterThan(20);
  expect(digested).toEqual([...new Set(digested)]);
});

it('renders the files of a resource once a look, however many workloads and Jobs ask for them', async () => {
  vi.mocked(novaFiles).mockClear();
  looks = 0;
  await cloud.admin.mergePatch(
    cloud.typeOf('Nova'),
    { namespace: 'default', name: 'cloud-nova' },
    {
      metadata: { annotations: { 'openstack.k8s.io/reconcile-at': 'now' } },
    },
  );
  await cloud.clock.advance(60_000);
  expect(looks).toBeGreaterThan(0);
  expect(vi.mocked(novaFiles).mock.calls.length).toBe(looks);
});
