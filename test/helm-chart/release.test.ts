import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startBareCluster, type BareCluster } from '../support/real-cluster.ts';
import { chart, release, runHelm } from './helm.ts';

let cluster: BareCluster;

beforeAll(() => {
  cluster = startBareCluster('test-helm', { nodes: 2 });
});
afterAll(() => cluster?.stop());

const helm = (...args: string[]): string => runHelm('--kubeconfig', cluster.kubeconfig, ...args);

describe('a release on a cluster', () => {
  it('keeps control planes and CRDs through an upgrade, a rollback and an uninstall', () => {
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
      // kubectl exits with 1 if the answer is no.
      return String(spawnSync(cluster.kubectl, asked).stdout).trim();
    };
    for (const namespace of ['one', 'another']) {
      const at = ['-n', namespace, '--create-namespace', '--set', 'scope=Namespace'];
      // CRDs are cluster-scoped, so later releases share them.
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
