import { apiVersionOf, Builtin, type KubeObject, type ResourceType } from '../../kube/object.ts';
import type { Random } from '../../kube/clock.ts';
import { VirtualClock } from '../../kube/virtual-clock.ts';
import { SandboxApi, type SandboxApiOptions } from './api/api.ts';
import { recordAt, recordsAt } from './json.ts';
import { startSimulatedCluster, type SimulatedCluster, type SimulatedClusterOptions } from './cluster.ts';

/** Returns a pseudo-random number generator that always produces the same sequence for the same seed. */

export function seededRandom(seed = 1): Random {
  let state = seed >>> 0;
  const fraction = (): number => {
    state = (state + 0x6d2b79f5) >>> 0;
    let t = Math.imul(state ^ (state >>> 15), state | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  };
  return { fraction, bytes: (count) => Uint8Array.from({ length: count }, () => Math.floor(fraction() * 256)) };
}

export function createTestApi(options: Partial<SandboxApiOptions> = {}): { api: SandboxApi; clock: VirtualClock } {
  const clock = new VirtualClock();
  return { api: new SandboxApi({ clock, random: seededRandom(), ...options }), clock };
}

export function createTestCluster(
  options: Partial<SimulatedClusterOptions> & { seed?: number } = {},
): SimulatedCluster & { clock: VirtualClock } {
  const clock = new VirtualClock();
  return { ...startSimulatedCluster({ clock, random: seededRandom(options.seed), ...options }), clock };
}

export function buildObject(type: ResourceType, name: string, rest: Record<string, unknown> = {}): KubeObject {
  const { metadata, ...fields } = rest;
  const namespace = type.namespaced ? { namespace: 'default' } : {};
  return {
    apiVersion: apiVersionOf(type),
    kind: type.kind,
    metadata: { name, ...namespace, ...(metadata as object) },
    ...fields,
  };
}

export function buildSecret(name: string, data: Record<string, string> = { password: 'c2VjcmV0' }): KubeObject {
  return buildObject(Builtin.Secret, name, { data });
}

export function buildPodTemplate(app: string, spec: object = {}, annotations: Record<string, string> = {}): object {
  const container = { name: 'main', image: 'registry/main:1' };
  return { metadata: { labels: { app }, annotations }, spec: { containers: [container], ...spec } };
}

export function buildDeployment(name: string, spec: object = {}, pod: object = buildPodTemplate(name)): KubeObject {
  return buildObject(Builtin.Deployment, name, {
    spec: { replicas: 1, selector: { matchLabels: { app: name } }, template: pod, ...spec },
  });
}

export function buildJob(name: string, spec: object = {}, annotations: Record<string, string> = {}): KubeObject {
  return buildObject(Builtin.Job, name, {
    spec: { template: buildPodTemplate(name, { restartPolicy: 'Never' }, annotations), ...spec },
  });
}

export function buildStatefulSet(name: string, spec: object = {}, pod: object = buildPodTemplate(name)): KubeObject {
  const claimTemplate = {
    metadata: { name: 'data' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  };
  const selector = { matchLabels: { app: name } };
  return buildObject(Builtin.StatefulSet, name, {
    spec: { replicas: 2, serviceName: name, selector, template: pod, volumeClaimTemplates: [claimTemplate], ...spec },
  });
}

export function buildCrd(plural: string, kind: string, schema: object = PERMISSIVE_SCHEMA): KubeObject {
  const version = {
    name: 'v1',
    served: true,
    storage: true,
    subresources: { status: {} },
    schema: { openAPIV3Schema: schema },
  };
  return buildObject(Builtin.CustomResourceDefinition, `${plural}.example.com`, {
    spec: { group: 'example.com', scope: 'Namespaced', names: { plural, kind }, versions: [version] },
  });
}

const PERMISSIVE_SCHEMA = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };

export function exampleResourceType(plural: string, kind: string): ResourceType {
  return { group: 'example.com', version: 'v1', kind, plural, namespaced: true };
}

export function getStatus(resource: KubeObject | undefined): Record<string, unknown> {
  return recordAt(resource, 'status');
}

export function getCondition(resource: KubeObject | undefined, type: string): Record<string, unknown> | undefined {
  return recordsAt(resource, 'status', 'conditions').find((condition) => condition['type'] === type);
}
