import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { KubeObject } from '../../src/kube/object.ts';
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
      const defaultFlags = ['--distro=ubuntu-noble', '--image-prefix=quay.io/openstack.kolla'];
      // Remove the `NAMESPACE` variable and the arguments that use it, to match the chart. The kustomize manifests read
      // the namespace at run time, but Helm renders it into the arguments.
      container.args = [...container.args.filter((arg) => !arg.includes('$(NAMESPACE)')), ...args, ...defaultFlags];
      container.env = container.env.filter(({ name }) => name !== 'NAMESPACE');
    }
    expect(byName(fromHelm)).toEqual(byName(fromKustomize));
  });
});

it('rejects unknown or invalid values and names them in the error', () => {
  expect(() => runHelm('template', helmReleaseName, chartPath, '--set', 'replica=3')).toThrow(/replica/);
  expect(() => runHelm('template', helmReleaseName, chartPath, '--set', 'clouds.release=epoxy')).toThrow(/release/);
});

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
