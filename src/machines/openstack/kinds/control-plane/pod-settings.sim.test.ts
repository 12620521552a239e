import type { V1PodSpec } from '@kubernetes/client-node';
import { expect, it, onTestFinished } from 'vitest';
import {
  computeNodeNames,
  computeTolerations,
  pinToNode,
  startComputeCluster,
} from '../../../../../test/support/compute-cluster.ts';
import { isReady, namespace } from '../../../../../test/support/test-cluster.ts';
import { Builtin, type KubeObject } from '../../../../kube/object.ts';
import { Label } from '../../../engine/annotations.ts';
import { parseSpec } from '../../../engine/kind.ts';
import { memcached } from '../memcached.ts';

const { nodeSelector } = pinToNode('control');
const specOf = (pod: KubeObject) => pod['spec'] as V1PodSpec;
const ownerKind = ({ metadata }: KubeObject) => metadata.ownerReferences?.[0]?.kind;
const isOf = (name: string, { metadata }: KubeObject) => metadata.name.startsWith(`c-${name}`);

it('applies the settings of the whole cloud to every Pod and Service, and removes them again', async () => {
  const cloud = await startComputeCluster({
    nodeSelector,
    tolerations: computeTolerations,
    podLabels: { team: 'cloud', tier: 'default', 'sidecar.istio.io/inject': 'true' },
    podAnnotations: { note: 'pod' },
    serviceLabels: { team: 'cloud' },
    serviceAnnotations: { note: 'service' },
    endpoints: { public: { domains: ['example.org'], service: { type: 'NodePort' } } },
    ovnNetwork: {},
    neutron: {},
    nova: {},
    glance: { nodeSelector: {}, podLabels: { tier: 'images' } },
    overrides: [{ targets: ['glance'], serviceLabels: { team: 'images' } }],
  });
  onTestFinished(cloud.stop);
  const pods = () => cloud.world.api.store.list(Builtin.Pod, namespace);
  const services = () => cloud.world.api.store.list(Builtin.Service, namespace).filter((service) => isOf('', service));

  expect(new Set(pods().map(ownerKind))).toEqual(new Set(['DaemonSet', 'Job', 'ReplicaSet', 'StatefulSet']));
  expect(cloud.updatedNodes('c-ovn-ovs')).toEqual(computeNodeNames);
  for (const pod of pods()) {
    const { name, labels, annotations } = pod.metadata;
    const isGlance = isOf('glance', pod);
    const isOnComputeNode = ownerKind(pod) === 'DaemonSet' || isOf('nova-drain-guard', pod);
    expect(labels, name).toMatchObject({
      team: 'cloud',
      tier: isGlance ? 'images' : 'default',
      'sidecar.istio.io/inject': String(ownerKind(pod) !== 'Job'),
      'istio.io/dataplane-mode': 'none',
      'kuma.io/sidecar-injection': 'disabled',
    });
    expect(annotations, name).toMatchObject({ note: 'pod', 'linkerd.io/inject': 'disabled' });
    expect('kubernetes.io/hostname' in (specOf(pod).nodeSelector ?? {}), name).toBe(!isGlance && !isOnComputeNode);
    expect(
      specOf(pod).tolerations?.some(({ key }) => key === (ownerKind(pod) === 'DaemonSet' ? undefined : 'compute')) ===
        true,
      name,
    ).toBe(true);
  }
  expect(services().map(({ metadata }) => metadata.name)).toContain('c-glance-public');
  expect(cloud.get(Builtin.Service, 'c-mariadb')?.spec?.ports).toMatchObject([{ appProtocol: 'tcp' }]);
  for (const service of services()) {
    const labels = { team: isOf('glance', service) ? 'images' : 'cloud', [Label.managedBy]: 'openstack-operator' };
    expect(service.metadata, service.metadata.name).toMatchObject({ labels, annotations: { note: 'service' } });
  }

  const jobs = () => cloud.world.api.store.list(Builtin.Job, namespace).map(({ metadata }) => metadata.uid);
  const jobsBefore = jobs();
  const labeled = () =>
    [...pods(), ...services()].filter(
      (object) => ownerKind(object) !== 'Job' && object.metadata.labels?.['team'] !== undefined,
    );
  // The labels of the Services change alone first, so that no other change causes their update.
  await cloud.change({ serviceLabels: null, overrides: null });
  await cloud.waitFor(() => labeled().every(({ kind }) => kind === 'Pod'));
  await cloud.change({ podLabels: { team: null }, podAnnotations: null, serviceAnnotations: null });
  await cloud.waitFor(() => labeled().length === 0 && isReady(cloud.controlPlane()));
  const annotated = [...pods(), ...services()].filter(({ metadata }) => metadata.annotations?.['note'] !== undefined);
  expect(new Set(annotated.map(ownerKind))).toEqual(new Set(['Job']));
  expect(jobs()).toEqual(jobsBefore);
});

it.each([
  { spec: { podLabels: { team: 'a b' } }, path: 'spec.podLabels.team' },
  { spec: { serviceAnnotations: { 'a b': 'x' } }, path: 'spec.serviceAnnotations' },
])('reports the malformed $path of a component', ({ spec, path }) => {
  expect(parseSpec(memcached, spec)).toContain(`${path}:`);
});
