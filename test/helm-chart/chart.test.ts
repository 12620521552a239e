import { execFileSync, spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { KubeObject } from '../../src/kube/object.ts';
import { startBareCluster, type BareCluster } from '../support/real-cluster.ts';
import { toolPath } from '../support/tools.ts';

const chart = 'charts/openstack-operator';
const release = 'openstack-operator';
let cluster: BareCluster;
let program: string;

beforeAll(() => {
  program = toolPath('helm');
  cluster = startBareCluster('test-install', { nodes: 2 });
});
afterAll(() => cluster?.stop());

describe('the chart installs what kustomize installs', () => {
  it.each([
    { scope: 'Cluster', folders: ['crds/', 'config/'], namespace: 'openstack-operator', args: [] },
    { scope: 'Namespace', folders: ['crds/', 'config/namespaced/'], namespace: 'cloud', args: ['--namespace=cloud'] },
  ])('for the scope $scope', ({ scope, folders, namespace, args }) => {
    const ours = objects(helm('template', release, chart, '-n', namespace, '--set', `scope=${scope}`));
    const theirs = folders.flatMap((folder) => objects(cluster.ask('kustomize', folder)));
    for (const object of theirs) {
      if (object.kind === 'CustomResourceDefinition') annotate(object);
      if (object.kind !== 'Deployment') continue;
      const { spec } = (object['spec'] as { template: { spec: PodSpec } }).template;
      const [container] = spec.containers;
      const said = ['--distro=ubuntu-noble', '--image-prefix=quay.io/openstack.kolla'];
      // Of its own Pod, where kustomize cannot know the namespace.
      container.args = [...container.args.filter((arg) => !arg.includes('$(NAMESPACE)')), ...args, ...said];
      container.env = container.env.filter(({ name }) => name !== 'NAMESPACE');
    }
    expect(byName(ours)).toEqual(byName(theirs));
  });
});

describe('a release on a cluster', () => {
  it('refuses values that it does not know, and says which', () => {
    expect(() => helm('template', release, chart, '--set', 'replica=3')).toThrow(/replica/);
    expect(() => helm('template', release, chart, '--set', 'clouds.release=epoxy')).toThrow(/release/);
  });

  it('is installed, changed, taken back and taken away, and no cloud with it', () => {
    const at = ['-n', 'openstack-operator'];
    helm('install', release, chart, ...at, '--create-namespace', '--wait', '--timeout', '3m');
    cluster.ask('create', 'namespace', 'openstack');
    cluster.ask('apply', '-n', 'openstack', '-f', 'samples/controlplane-minimal.yaml');
    const key = ['create', 'secret', 'generic', 'openstack-operator-digest-key', '--from-literal=key=of-a-test'];
    cluster.ask(...key, ...at);
    const cloud = () =>
      cluster.ask('get', 'openstackcontrolplane/cloud', '-n', 'openstack', '-o', 'jsonpath={.metadata.uid}');
    const deployment = (path: string) =>
      cluster.ask('get', 'deployment/openstack-operator', ...at, '-o', `jsonpath={${path}}`);
    const allowed = () =>
      cluster.ask(
        'get',
        'validatingadmissionpolicy/allowed-images.openstack.k8s.io',
        '-o',
        'jsonpath={.spec.variables[0].expression}',
      );
    const before = cloud();

    const values = ['--set', 'replicas=3,memory.limit=512,clouds.allowedImages={registry.site/kolla}'];
    helm('upgrade', release, chart, ...at, ...values, '--wait', '--timeout', '3m');
    expect(deployment('.spec.replicas')).toBe('3');
    expect(deployment('.spec.template.spec.containers[0].env[1].value')).toBe('--max-old-space-size=256');
    expect(allowed()).toBe("'quay.io/openstack.kolla,registry.site/kolla'");

    helm('rollback', release, '1', ...at, '--wait', '--timeout', '3m');
    expect(deployment('.spec.replicas')).toBe('2');
    expect(allowed()).toBe("'quay.io/openstack.kolla'");

    const all = [
      'get',
      'crd,clusterrole,clusterrolebinding,validatingadmissionpolicy,validatingadmissionpolicybinding',
    ];
    const named = (): string[] =>
      cluster
        .ask(...all, '-o', 'name')
        .split('\n')
        .filter((name) => name.includes('openstack'));
    expect(named().filter((name) => !name.startsWith('customresource')).length).toBeGreaterThan(5);
    helm('uninstall', release, ...at, '--wait');
    expect(named().every((name) => name.startsWith('customresourcedefinition'))).toBe(true);
    expect(cloud()).toBe(before);
    expect(
      cluster
        .ask('get', 'all,configmaps,secrets,networkpolicies,roles', ...at, '-o', 'name')
        .trim()
        .split('\n'),
    ).toEqual(['configmap/kube-root-ca.crt', 'secret/openstack-operator-digest-key']);

    helm('install', release, chart, ...at, '--wait', '--timeout', '3m');
    expect(cloud()).toBe(before);
  });

  it('serves each of several namespaces by an operator that has no right in the others', () => {
    const mayRead = (of: string, where: string): string => {
      const account = `--as=system:serviceaccount:${of}:openstack-operator`;
      const asked = ['--kubeconfig', cluster.kubeconfig, 'auth', 'can-i', 'get', 'secrets', account, '-n', where];
      // It ends with 1 where the answer is no.
      return String(spawnSync(cluster.kubectl, asked).stdout).trim();
    };
    for (const namespace of ['one', 'another']) {
      const at = ['-n', namespace, '--create-namespace', '--set', 'scope=Namespace'];
      // The kinds are the cluster's: whoever comes later shares them.
      const said = helm('install', release, chart, ...at, '--take-ownership', '--wait', '--timeout', '3m');
      expect(said).toContain(`kubectl apply -n ${namespace} `);
    }
    expect([mayRead('one', 'one'), mayRead('one', 'another'), mayRead('another', 'another')]).toEqual([
      'yes',
      'no',
      'yes',
    ]);
  });
});

interface PodSpec {
  containers: [{ args: string[]; env: { name: string }[] }];
}

function helm(...args: string[]): string {
  const { KUBECONFIG: _, ...env } = process.env;
  return execFileSync(program, ['--kubeconfig', cluster.kubeconfig, ...args], { encoding: 'utf8', env, stdio: 'pipe' });
}

function objects(text: string): KubeObject[] {
  return parseAllDocuments(text).flatMap((document) => (document.toJS() as KubeObject | null) ?? []);
}

function annotate({ metadata }: KubeObject): void {
  metadata.annotations = { ...metadata.annotations, 'helm.sh/resource-policy': 'keep' };
}

function byName(all: readonly KubeObject[]): Record<string, KubeObject> {
  return Object.fromEntries(all.map((each) => [`${each.kind}/${each.metadata.name}`, each]));
}
