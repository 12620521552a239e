import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { startBareCluster, type BareCluster } from '../support/real-cluster.ts';
import { chartPath, helmReleaseName, runHelm } from './helm.ts';

const repository = 'registry.example.org/openstack-operator';
const digests = { '0.1.0': `sha256:${'1'.repeat(64)}`, '0.2.0': `sha256:${'2'.repeat(64)}` };
const inNamespace = ['--namespace', 'openstack-operator'];

let cluster: BareCluster;
let directory: string;

const helm = (...args: string[]): string => runHelm('--kubeconfig', cluster.kubeconfig, ...args);
const archive = (version: string): string => join(directory, `openstack-operator-${version}.tgz`);
const deploymentField = (path: string): string =>
  cluster.runKubectl('get', 'deployment/openstack-operator', ...inNamespace, '-o', `jsonpath={${path}}`);
const containerField = (path: string): string => deploymentField(`.spec.template.spec.containers[0].${path}`);

function packageChart(source: string, version: keyof typeof digests): void {
  execFileSync('bash', ['scripts/package-chart.sh', source, version, repository, digests[version], directory], {
    stdio: 'pipe',
  });
}

/** Creates a copy of the chart that imitates an older version without the `memory` values. Returns its directory. */
function olderChart(): string {
  const source = join(directory, 'older');
  cpSync(chartPath, source, { recursive: true, dereference: true });
  const removeLines = (file: string, lines: RegExp) =>
    writeFileSync(join(source, file), readFileSync(join(source, file), 'utf8').replace(lines, ''));
  removeLines('values.yaml', /^memory:\n( .*\n)+/m);
  removeLines('templates/_set.tpl', /^.*values\.memory.*\n/gm);
  return source;
}

/** Returns the arguments of the documented `helm upgrade` command, adapted to the local 0.2.0 archive. */
function documentedUpgrade(): string[] {
  const command =
    /^ *helm (upgrade .*)$/m.exec(readFileSync('docs/installation/upgrade-operator.md', 'utf8'))?.[1] ?? '';
  return command.replace(/oci:\S+ --version \S+/, archive('0.2.0')).split(' ');
}

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'charts-'));
  packageChart(olderChart(), '0.1.0');
  packageChart(chartPath, '0.2.0');
  cluster = startBareCluster('test-helm-upgrade', { nodes: 0 });
  const values = 'replicas=0,networkPolicy=false';
  helm('install', helmReleaseName, archive('0.1.0'), ...inNamespace, '--create-namespace', '--set', values);
});
afterAll(() => {
  cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
});

it.each([
  { command: 'the documented command', args: documentedUpgrade },
  {
    command: '--reuse-values',
    args: () => ['upgrade', helmReleaseName, archive('0.2.0'), ...inNamespace, '--reuse-values'],
  },
])('$command upgrades the operator image, keeps user values and defaults new values', ({ args }) => {
  expect(containerField('image')).toBe(`${repository}@${digests['0.1.0']}`);

  helm(...args());

  expect(containerField('image')).toBe(`${repository}@${digests['0.2.0']}`);
  expect(containerField('resources.limits.memory')).toBe('384Mi');
  expect(deploymentField('.spec.replicas')).toBe('0');
  expect(cluster.runKubectl('get', 'networkpolicies', ...inNamespace, '-o', 'name').trim()).toBe('');

  helm('rollback', helmReleaseName, '1', ...inNamespace);
  expect(containerField('image')).toBe(`${repository}@${digests['0.1.0']}`);
});

it.each([
  { set: 'image.repository=mirror.example.org/operator', image: `mirror.example.org/operator@${digests['0.2.0']}` },
  { set: 'image.tag=patched', image: `${repository}:patched` },
  { set: `image.tag=patched,image.digest=${digests['0.1.0']}`, image: `${repository}@${digests['0.1.0']}` },
])('a released chart with $set runs $image', ({ set, image }) => {
  expect(runHelm('template', helmReleaseName, archive('0.2.0'), '--set', set)).toContain(`image: ${image}\n`);
});
