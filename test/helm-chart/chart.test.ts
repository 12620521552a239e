import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { KubeObject } from '../../src/kube/object.ts';
import { openStackOperator } from '../../src/machines/openstack/operator.ts';
import { preferredNodes } from '../../src/machines/resources/pods/pod-spec.ts';
import { toolCacheDir } from '../support/tools.ts';
import { chartPath, helmReleaseName, runHelm } from './helm.ts';

describe('the chart renders the same objects as kustomize', () => {
  it.each([
    { scope: 'Cluster', folders: ['crds/', 'config/'], namespace: 'openstack-operator', args: [] },
    { scope: 'Namespace', folders: ['crds/', 'config/namespaced/'], namespace: 'cloud', args: ['--namespace=cloud'] },
  ])('for the scope $scope', ({ scope, folders, namespace, args }) => {
    const fromHelm = parseObjects(
      runHelm('template', helmReleaseName, chartPath, '-n', namespace, '--set', `scope=${scope}`),
    );
    const fromKustomize = folders.flatMap((folder) => parseObjects(kustomize(folder)));
    for (const object of fromKustomize) {
      if (object.kind === 'CustomResourceDefinition') addKeepAnnotation(object);
      if (object.kind !== 'Deployment') continue;
      const { spec } = (object['spec'] as { template: { spec: PodSpec } }).template;
      const [container] = spec.containers;
      const defaultFlags = ['--distro=ubuntu', '--image-prefix=quay.io/openstack.kolla'];
      // Remove the `NAMESPACE` variable and the arguments that use it, to match the chart. The kustomize manifests read
      // the namespace at run time, but Helm renders it into the arguments.
      container.args = [...container.args.filter((arg) => !arg.includes('$(NAMESPACE)')), ...args, ...defaultFlags];
      container.env = container.env.filter(({ name }) => name !== 'NAMESPACE');
    }
    expect(byName(fromHelm)).toEqual(byName(fromKustomize));
  });
});

it.each([
  { set: 'webUI.expose=Service', error: /webUI.proxyHasStickySessions/ },
  { set: 'webUI.expose=Service,replicas=1', error: /webUI.allowFrom/ },
  { set: 'webUI.expose=Ingress,webUI.hostname=a,replicas=1,networkPolicy=false', error: /webUI.tlsSecretName/ },
  { set: 'replica=3', error: /replica/ },
  { set: 'clouds.release=epoxy', error: /clouds.release/ },
  { set: 'crds.install=false', error: /install/ },
  { set: 'resources.limits.memory=256M', error: /at least 256Mi/ },
  { set: 'resources.limits.memory=512m', error: /limits.memory/ },
  { set: 'podLabels.app\\.kubernetes\\.io/name=other', error: /podLabels must not/ },
  { set: 'extraEnv[0].name=ALLOWED_IMAGES', error: /extraEnv must not/ },
])('rejects $set and names the value in the error', ({ set, error }) => {
  expect(() => runHelm('template', helmReleaseName, chartPath, '--set', set)).toThrow(
    expect.objectContaining({ stderr: expect.stringMatching(error) }),
  );
});

it('contains no symbolic links, which Flux and npm omit', () => {
  const entries = readdirSync(chartPath, { recursive: true, withFileTypes: true });
  expect(entries.filter((entry) => entry.isSymbolicLink())).toEqual([]);
});

it('omits only the CRDs if crds.enabled is false', () => {
  const all = parseObjects(runHelm('template', helmReleaseName, chartPath));
  expect(renderWithoutCrds({})).toEqual(all.filter(({ kind }) => kind !== 'CustomResourceDefinition'));
});

it.each([{}, { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'rack' }] } }])(
  'prefers the same nodes as the control plane, and requires none, with the affinity %j',
  (affinity) => {
    const expected = { ...preferredNodes(openStackOperator).affinity, ...affinity };
    expect(renderDeployment({ affinity })).toHaveProperty('spec.template.spec.affinity', expected);
  },
);

it('applies the Pod and container values to the Deployment', () => {
  const pod = {
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'rack' }] } },
    nodeSelector: { pool: 'system' },
    priorityClassName: 'high',
    tolerations: [{ operator: 'Exists' }],
    topologySpreadConstraints: [{ maxSkew: 2, topologyKey: 'zone', whenUnsatisfiable: 'DoNotSchedule' }],
    volumes: [{ name: 'scratch', emptyDir: {} }],
  };
  const values = {
    containerSecurityContext: { readOnlyRootFilesystem: false },
    deploymentAnnotations: { owner: 'platform' },
    extraEnv: [{ name: 'TZ', value: 'UTC' }],
    image: { pullPolicy: 'Always' },
    podAnnotations: { scrape: 'true' },
    podLabels: { team: 'cloud' },
    podSecurityContext: { runAsUser: 1000 },
    resources: { requests: { cpu: '1' }, limits: { cpu: '2' } },
    strategy: { type: 'Recreate' },
    volumeMounts: [{ name: 'scratch', mountPath: '/tmp' }],
  };
  const container = {
    env: [{ name: 'ALLOWED_IMAGES' }, { name: 'NODE_OPTIONS' }, ...values.extraEnv],
    imagePullPolicy: 'Always',
    resources: { requests: { cpu: '1', memory: '128Mi' }, limits: { cpu: '2', memory: '768Mi' } },
    securityContext: values.containerSecurityContext,
    volumeMounts: values.volumeMounts,
  };
  expect(renderDeployment({ ...pod, ...values })).toMatchObject({
    metadata: { annotations: values.deploymentAnnotations },
    spec: {
      strategy: values.strategy,
      template: {
        metadata: {
          annotations: values.podAnnotations,
          labels: { 'app.kubernetes.io/name': 'openstack-operator', team: 'cloud' },
        },
        spec: { ...pod, securityContext: values.podSecurityContext, containers: [container] },
      },
    },
  });
});

it.each([
  { memory: '256Mi', heap: 128 },
  { memory: '1.5Gi', heap: 768 },
  { memory: '1G', heap: 476 },
])('limits the heap to $heap MiB for the memory limit $memory', ({ memory, heap }) => {
  const resources = { limits: { memory } };
  expect(renderDeployment({ resources, memory: { limit: 512 } })).toMatchObject({
    spec: { template: { spec: { containers: [{ resources, env: [{}, { value: `--max-old-space-size=${heap}` }] }] } } },
  });
});

it.each([
  { expose: 'Ingress', spec: { tls: [{ hosts: ['ui.example.org'], secretName: 'tls' }] } },
  { expose: 'HTTPRoute', spec: { hostnames: ['ui.example.org'], parentRefs: [{ sectionName: 'https' }] } },
])('exposes the web UI with an $expose', ({ expose, spec }) => {
  const allowFrom = [{ namespaceSelector: { matchLabels: { proxy: 'true' } } }];
  const parentRefs = [{ name: 'public', sectionName: 'https' }];
  const webUI = {
    expose,
    allowFrom,
    parentRefs,
    hostname: 'ui.example.org',
    tlsSecretName: 'tls',
    proxyHasStickySessions: true,
  };
  const container = {
    args: expect.arrayContaining(['--web-host=0.0.0.0', '--web-port=8081']),
    ports: [{}, { name: 'web', containerPort: 8081 }],
  };
  expect(byName(renderWithoutCrds({ webUI }))).toMatchObject({
    'Deployment/openstack-operator': { spec: { template: { spec: { containers: [container] } } } },
    'Service/openstack-operator-web': { spec: { ports: [{ port: 80, targetPort: 'web' }] } },
    'NetworkPolicy/openstack-operator-web': { spec: { ingress: [{ from: allowFrom, ports: [{ port: 'web' }] }] } },
    [`${expose}/openstack-operator-web`]: { spec },
  });
});

function renderWithoutCrds(values: object): KubeObject[] {
  const flags = Object.entries(values).map(([key, value]) => `--set-json=${key}=${JSON.stringify(value)}`);
  return parseObjects(runHelm('template', helmReleaseName, chartPath, '--set=crds.enabled=false', ...flags));
}

function renderDeployment(values: object): KubeObject | undefined {
  return renderWithoutCrds(values).find(({ kind }) => kind === 'Deployment');
}

interface PodSpec {
  containers: [{ args: string[]; env: { name: string }[] }];
}

function kustomize(folder: string): string {
  return execFileSync(join(toolCacheDir, 'bin', 'kubectl'), ['kustomize', folder], {
    encoding: 'utf8',
    maxBuffer: 2 ** 26,
  });
}

function parseObjects(text: string): KubeObject[] {
  return parseAllDocuments(text).flatMap((document) => (document.toJS() as KubeObject | null) ?? []);
}

function addKeepAnnotation({ metadata }: KubeObject): void {
  metadata.annotations = { ...metadata.annotations, 'helm.sh/resource-policy': 'keep' };
}

function byName(all: readonly KubeObject[]): Record<string, KubeObject> {
  return Object.fromEntries(all.map((each) => [`${each.kind}/${each.metadata.name}`, each]));
}
