// An API server compiles all CRDs repeatedly, which takes minutes.
// @module-tag data-safety
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { checkOutBaselineVersion } from '../operator-upgrade/version.ts';
import { startBareCluster, type BareCluster } from '../support/real-cluster.ts';
import { createChartWithServices } from './larger-chart.ts';
import { chartPath, helmReleaseName, runHelm } from './helm.ts';

const repository = 'registry.example.org/openstack-operator';
const digests = { '1.0.0': `sha256:${'1'.repeat(64)}`, '1.1.0': `sha256:${'2'.repeat(64)}` };
const inNamespace = ['--namespace', 'openstack-operator'];

let cluster: BareCluster;
let directory: string;
let originalIdentities: string[];

const helm = (...args: string[]): string => runHelm('--kubeconfig', cluster.kubeconfig, ...args);
const archive = (version: string): string => join(directory, `openstack-operator-${version}.tgz`);
const deploymentField = (path: string): string =>
  cluster.runKubectl('get', 'deployment/openstack-operator', ...inNamespace, '-o', `jsonpath={${path}}`);
const containerField = (path: string): string => deploymentField(`.spec.template.spec.containers[0].${path}`);
const hasCrdsInRelease = (): boolean =>
  helm('get', 'manifest', helmReleaseName, ...inNamespace).includes('\nkind: CustomResourceDefinition');

function packageChart(source: string, version: keyof typeof digests): void {
  execFileSync('bash', ['scripts/package-chart.sh', source, version, repository, digests[version], directory], {
    stdio: 'pipe',
  });
}

/** Lists the UID and any deletion timestamp of each CRD and control plane. */
function listIdentities(): string[] {
  const format = '-o=jsonpath={range .items[*]}{.metadata.uid}{.metadata.deletionTimestamp} {end}';
  return cluster.runKubectl('get', 'crds,openstackcontrolplanes', format).trim().split(' ');
}

/** Returns the arguments of the documented `helm upgrade` command, adapted to the local 1.1.0 archive. */
function documentedUpgrade(): string[] {
  const command =
    /^ *helm (upgrade .*)$/m.exec(readFileSync('docs/installation/upgrade-operator.md', 'utf8'))?.[1] ?? '';
  return command.replace(/oci:\S+ --version \S+/, archive('1.1.0')).split(' ');
}

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'charts-'));
  // The chart of version 0.3.0 contains symbolic links.
  const baselineChart = join(directory, 'baseline');
  execFileSync('cp', ['-RL', join(checkOutBaselineVersion().folder, chartPath), baselineChart]);
  packageChart(baselineChart, '1.0.0');
  packageChart(chartPath, '1.1.0');
  cluster = startBareCluster('test-helm-upgrade', { nodes: 0 });
  const values = 'replicas=0,networkPolicy=false,memory.limit=512';
  helm('install', helmReleaseName, archive('1.0.0'), ...inNamespace, '--create-namespace', '--set', values);
  cluster.runKubectl('wait', '--for=condition=Established', 'crd', '--all', '--timeout=5m');
  cluster.runKubectl('label', 'namespace', 'default', 'openstack.k8s.io/enabled=true');
  cluster.runKubectl('apply', '-f', 'samples/controlplane-minimal.yaml');
  originalIdentities = listIdentities();
});
afterAll(() => {
  cluster?.stop();
  rmSync(directory, { recursive: true, force: true });
});

it.each([
  { command: 'the documented command', args: documentedUpgrade },
  {
    command: '--reuse-values',
    args: () => ['upgrade', helmReleaseName, archive('1.1.0'), ...inNamespace, '--reuse-values'],
  },
])('$command upgrades the operator image, keeps user values and defaults new values', ({ args }) => {
  expect(containerField('image')).toBe(`${repository}@${digests['1.0.0']}`);

  helm(...args());

  expect(containerField('image')).toBe(`${repository}@${digests['1.1.0']}`);
  expect(containerField('resources.limits.memory')).toBe('512Mi');
  expect(containerField('imagePullPolicy')).toBe('IfNotPresent');
  expect(hasCrdsInRelease()).toBe(true);
  expect(listIdentities()).toEqual(expect.arrayContaining(originalIdentities));
  expect(deploymentField('.spec.replicas')).toBe('0');
  expect(cluster.runKubectl('get', 'networkpolicies', ...inNamespace, '-o', 'name').trim()).toBe('');

  helm('rollback', helmReleaseName, '1', ...inNamespace);
  expect(containerField('image')).toBe(`${repository}@${digests['1.0.0']}`);
});

it('refuses the upgrade while a custom resource of version 0.2.0 exists', () => {
  const setMachine = (machine: object) =>
    cluster.runKubectl(
      'patch',
      '-f',
      'samples/controlplane-minimal.yaml',
      '--subresource=status',
      '--type=merge',
      '-p',
      JSON.stringify({ status: { machine } }),
    );
  setMachine({ version: 1 });
  expect(() => helm(...documentedUpgrade())).toThrow('OpenStackControlPlane/cloud');
  // The control plane is outside the operator's namespace, but the upgrade would replace its CRDs.
  expect(() => helm(...documentedUpgrade(), '--set=scope=Namespace')).toThrow('OpenStackControlPlane/cloud');
  expect(containerField('image')).toBe(`${repository}@${digests['1.0.0']}`);
  setMachine({ stateVersion: 1 });
  helm(...documentedUpgrade());
});

it('keeps the CRDs and the control plane when upgrades skip the CRDs and include them again', () => {
  expect(originalIdentities.length).toBeGreaterThan(17);
  for (const isEnabled of [false, true, false]) {
    helm(...documentedUpgrade(), `--set=crds.enabled=${isEnabled}`);
    expect(hasCrdsInRelease()).toBe(isEnabled);
    expect(listIdentities()).toEqual(expect.arrayContaining(originalIdentities));
  }
  helm('rollback', helmReleaseName, '1', ...inNamespace);
  expect(listIdentities()).toEqual(expect.arrayContaining(originalIdentities));
});

it('fits 20 services into the release Secret and the CEL cost budget', () => {
  const chart = join(directory, 'larger');
  const addedCrds = createChartWithServices(chart, 20);
  helm('upgrade', helmReleaseName, chart, ...inNamespace, '--set=replicas=0');
  cluster.runKubectl('wait', '--for=condition=Established', 'crd', ...addedCrds, '--timeout=5m');
  const format = '-o=go-template={{range .items}}{{len (base64decode .data.release)}}{{end}}';
  const size = Number(cluster.runKubectl('get', 'secrets', ...inNamespace, '-l', 'status=deployed', format));
  console.log(`The release Secret has ${Math.round(size / 1024)} of 1024 KiB.`);
  // The rest is a reserve for user values and the monitoring objects.
  expect(size).toBeLessThan(900 * 1024);
});

it.each([
  { set: 'image.repository=mirror.example.org/operator', image: `mirror.example.org/operator@${digests['1.1.0']}` },
  { set: 'image.tag=patched', image: `${repository}:patched` },
  { set: `image.tag=patched,image.digest=${digests['1.0.0']}`, image: `${repository}@${digests['1.0.0']}` },
])('a released chart with $set runs $image', ({ set, image }) => {
  expect(runHelm('template', helmReleaseName, archive('1.1.0'), '--set', set)).toContain(`image: ${image}\n`);
});
