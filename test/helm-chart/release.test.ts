// The gate only checks that the chart renders the same objects as kustomize.
// @module-tag data-safety
import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startBareCluster, type BareCluster } from '../support/real-cluster.ts';
import { chartPath, helmReleaseName, runHelm } from './helm.ts';

let cluster: BareCluster;

beforeAll(() => {
  cluster = startBareCluster('test-helm', { nodes: 2 });
});
afterAll(() => cluster?.stop());

const helm = (...args: string[]): string => runHelm('--kubeconfig', cluster.kubeconfig, ...args);

describe('a release on a cluster', () => {
  it('keeps control planes and CRDs through an upgrade, a rollback and an uninstall', () => {
    const namespaceArgs = ['-n', 'openstack-operator'];
    helm('install', helmReleaseName, chartPath, ...namespaceArgs, '--create-namespace', '--wait', '--timeout', '3m');
    cluster.runKubectl('create', 'namespace', 'openstack');
    cluster.runKubectl('label', 'namespace', 'openstack', 'openstack.k8s.io/enabled=true');
    cluster.runKubectl('apply', '-n', 'openstack', '-f', 'samples/controlplane-minimal.yaml');
    const createKeyArgs = [
      'create',
      'secret',
      'generic',
      'openstack-operator-digest-key',
      '--from-literal=key=of-a-test',
    ];
    cluster.runKubectl(...createKeyArgs, ...namespaceArgs);
    const controlPlaneUid = () =>
      cluster.runKubectl('get', 'openstackcontrolplane/cloud', '-n', 'openstack', '-o', 'jsonpath={.metadata.uid}');
    const deploymentField = (path: string) =>
      cluster.runKubectl('get', 'deployment/openstack-operator', ...namespaceArgs, '-o', `jsonpath={${path}}`);
    const allowedImages = () =>
      cluster.runKubectl(
        'get',
        'validatingadmissionpolicy/allowed-images.openstack.k8s.io',
        '-o',
        'jsonpath={.spec.variables[0].expression}',
      );
    const originalUid = controlPlaneUid();

    const values = ['--set', 'replicas=3,memory.limit=512,clouds.allowedImages={registry.site/kolla}'];
    helm('upgrade', helmReleaseName, chartPath, ...namespaceArgs, ...values, '--wait', '--timeout', '3m');
    expect(deploymentField('.spec.replicas')).toBe('3');
    expect(deploymentField('.spec.template.spec.containers[0].env[1].value')).toBe('--max-old-space-size=256');
    expect(allowedImages()).toBe("'quay.io/openstack.kolla,registry.site/kolla'");

    helm('rollback', helmReleaseName, '1', ...namespaceArgs, '--wait', '--timeout', '3m');
    expect(deploymentField('.spec.replicas')).toBe('2');
    expect(allowedImages()).toBe("'quay.io/openstack.kolla'");

    const getClusterScoped = [
      'get',
      'crd,clusterrole,clusterrolebinding,validatingadmissionpolicy,validatingadmissionpolicybinding',
    ];
    const clusterScopedNames = (): string[] =>
      cluster
        .runKubectl(...getClusterScoped, '-o', 'name')
        .split('\n')
        .filter((name) => name.includes('openstack'));
    expect(clusterScopedNames().filter((name) => !name.startsWith('customresource')).length).toBeGreaterThan(5);
    helm('uninstall', helmReleaseName, ...namespaceArgs, '--wait');
    expect(clusterScopedNames().every((name) => name.startsWith('customresourcedefinition'))).toBe(true);
    expect(controlPlaneUid()).toBe(originalUid);
    expect(
      cluster
        .runKubectl('get', 'all,configmaps,secrets,networkpolicies,roles', ...namespaceArgs, '-o', 'name')
        .trim()
        .split('\n'),
    ).toEqual(['configmap/kube-root-ca.crt', 'secret/openstack-operator-digest-key']);

    helm('install', helmReleaseName, chartPath, ...namespaceArgs, '--wait', '--timeout', '3m');
    expect(controlPlaneUid()).toBe(originalUid);
  });

  it('installs one operator per namespace, without permissions in the other namespaces', () => {
    const canReadSecrets = (operatorNamespace: string, targetNamespace: string): string => {
      const account = `--as=system:serviceaccount:${operatorNamespace}:openstack-operator`;
      const args = [
        '--kubeconfig',
        cluster.kubeconfig,
        'auth',
        'can-i',
        'get',
        'secrets',
        account,
        '-n',
        targetNamespace,
      ];
      // Use `spawnSync`, which does not throw on a non-zero exit code. `kubectl auth can-i` exits with 1 if the request
      // is not allowed.
      return String(spawnSync(cluster.kubectl, args).stdout).trim();
    };
    for (const namespace of ['one', 'another']) {
      const namespaceArgs = ['-n', namespace, '--create-namespace', '--set', 'scope=Namespace'];
      // The CRDs are cluster-scoped and belong to another Helm release.
      const output = helm(
        'install',
        helmReleaseName,
        chartPath,
        ...namespaceArgs,
        '--set=crds.enabled=false',
        '--wait',
        '--timeout',
        '3m',
      );
      expect(output).toContain(`kubectl apply -n ${namespace} `);
    }
    expect([
      canReadSecrets('one', 'one'),
      canReadSecrets('one', 'another'),
      canReadSecrets('another', 'another'),
    ]).toEqual(['yes', 'no', 'yes']);
  });
});
