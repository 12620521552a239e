import type { KubeClient } from '../../../src/kube/client.ts';
import type { ResourceType } from '../../../src/kube/object.ts';
import type { KindDefinition } from '../../../src/machines/engine/kind.ts';
import { kinds } from '../../../src/machines/index.ts';
import type { InjectedBug } from './bug.ts';
import {
  injectIntoManagedResources,
  injectIntoObservations,
  swapKindSteps,
  injectIntoKinds,
  injectIntoRenderContext,
  injectIntoClient,
  transformKindSteps,
} from './services.ts';
import { FINALIZER, API_GROUP } from '../../../src/machines/openstack/operator.ts';

const services = ['keystone', 'glance', 'placement', 'neutron', 'nova'];
const controlPlane = kinds.find(({ declaration }) => declaration.kind === 'OpenStackControlPlane')!;

const anyControlPlane = /^control plane/;

/**
 * Deliberate operator bugs that the `clouds` simulation scenarios must detect. They affect the control plane and the
 * kinds outside the `services` scenarios.
 */
export const injectedCloudBugs: readonly InjectedBug[] = [
  {
    name: 'a phase does not wait for the previous phase',
    workloadPattern: anyControlPlane,
    injection: injectIntoKinds((kind) => withStepOrder(kind, 'parallel')),
  },
  {
    name: 'a deployed phase is not updated while an earlier phase is incomplete',
    workloadPattern: /^control plane (network|change|compute)/,
    injection: injectIntoKinds((kind) => withStepOrder(kind, 'sequential')),
  },
  {
    name: 'the control plane is Ready as soon as its services exist',
    workloadPattern: anyControlPlane,
    injection: injectIntoObservations(services, (observation) =>
      observation.health === 'progressing' && observation.reason === 'NotReady'
        ? { ...observation, health: 'ready', completed: true }
        : observation,
    ),
  },
  {
    name: 'all services of a control plane are upgraded concurrently',
    workloadPattern: /^control plane release upgrade/,
    injection: injectIntoRenderContext(services, (scope) => ({
      ...scope,
      lookup: {
        ...scope.lookup,
        get: ((type, ref) => {
          const found = scope.lookup.get(type, ref);
          const { release } = scope.cr.spec as { release?: string };
          return release === undefined || type.group !== API_GROUP || found === undefined
            ? found
            : { ...found, spec: { ...(found['spec'] as object), release } };
        }) as typeof scope.lookup.get,
      },
    })),
  },
  {
    name: 'the control plane finalizer is removed before its services are deleted',
    workloadPattern: /^control plane deletion/,
    injection: injectIntoClient((client) => ({
      delete: async (type, ref, options) => {
        const response = await client.delete(type, ref, options);
        if (type.group === API_GROUP) await removeControlPlaneFinalizers(client, ref.namespace ?? '');
        return response;
      },
    })),
  },
  {
    name: 'all services of a control plane are deleted concurrently',
    workloadPattern: /^control plane deletion/,
    injection: injectIntoClient((client) => ({
      delete: async (type, ref, options) => {
        if (type.kind === 'Nova') await deleteAllOfKind(client, 'Keystone', ref.namespace ?? '');
        return client.delete(type, ref, options);
      },
    })),
  },
  {
    name: 'a service is not deleted when its section is removed from the spec',
    workloadPattern: /^control plane (network|change|compute)/,
    injection: injectIntoObservations(['ovn'], ({ action, ...observation }) =>
      action?.verb === 'delete' || action === undefined ? observation : { ...observation, action },
    ),
  },
  {
    name: 'the catalog entry is not removed when the resource is deleted',
    workloadPattern: /^(placement|glance) deletion/,
    injection: injectIntoKinds((kind) => ({
      ...kind,
      plan: { ...kind.plan, cleanUp: (kind.plan.cleanUp ?? []).filter(({ id }) => id !== 'endpoint-remove') },
    })),
  },
  {
    name: 'host discovery waits for only one compute node',
    workloadPattern: /^nova (change|bring-up)|^control plane compute/,
    injection: injectIntoRenderContext(['discover-hosts'], (scope) => ({
      ...scope,
      cr: { ...scope.cr, spec: Object.assign({ ...scope.cr.spec }, { computeReplicas: 1 }) },
    })),
  },
  {
    name: 'a deregistered compute node still counts as mapped',
    workloadPattern: /^nova compute removed/,
    injection: injectIntoRenderContext(['discover-hosts'], (scope) => {
      const { 'deregister-hosts': _, ...jobs } = scope.checkpoint.jobs;
      return { ...scope, checkpoint: { ...scope.checkpoint, jobs } };
    }),
  },
  {
    name: 'the cell is created before the schema',
    workloadPattern: /^nova/,
    injection: injectIntoKinds((kind) => swapKindSteps(kind, ['DBSynced', 'CellReady'])),
  },
  {
    name: 'data is migrated while the schema is changed',
    workloadPattern: /^nova/,
    injection: injectIntoKinds((kind) => {
      const migrations = kind.managedResources.find(({ id }) => id === 'online-migrations');
      if (migrations === undefined) return kind;
      return transformKindSteps(kind, (steps) =>
        steps.map(([name, step]) => {
          const others = step.resources.filter((resource) => resource !== migrations);
          return [name, { ...step, resources: name === 'DBSynced' ? [...others, migrations] : others }];
        }),
      );
    }),
  },
  {
    name: 'a Job does not wait for another on the same database',
    workloadPattern: /^nova upgrade while/,
    injection: injectIntoKinds((kind) =>
      transformKindSteps(kind, (steps) =>
        steps.map(([name, step]) => [
          name,
          { ...step, resources: step.resources.map(({ lock: _, ...resource }) => resource) },
        ]),
      ),
    ),
  },
  {
    name: 'Pods are rolled out before their configuration is written',
    workloadPattern: /^(placement|glance|neutron) change/,
    injection: injectIntoManagedResources(['config'], (resource) => {
      const firstSeenAt = new Map<string, number>();
      return {
        ...resource,
        observe: (scope) => {
          const { action, ...observation } = resource.observe(scope);
          if (action?.verb !== 'apply') return action === undefined ? observation : { ...observation, action };
          const startedAt = firstSeenAt.get(action.why) ?? scope.now;
          firstSeenAt.set(action.why, startedAt);
          return scope.now < startedAt + 500
            ? { ...observation, requeueAt: startedAt + 500 }
            : { ...observation, action };
        },
      };
    }),
  },
];

function withStepOrder(kind: KindDefinition, order: 'parallel' | 'sequential'): KindDefinition {
  if (kind.declaration.kind !== 'OpenStackControlPlane') return kind;
  return transformKindSteps(kind, (steps) => steps.map(([name, step]) => [name, { ...step, order }]));
}

async function removeControlPlaneFinalizers(client: KubeClient, namespace: string): Promise<void> {
  for (const { metadata } of (await client.list(controlPlane.type, { namespace })).items) {
    if (metadata.deletionTimestamp === undefined) continue;
    const finalizers = metadata.finalizers?.filter((name) => name !== FINALIZER) ?? [];
    await client.mergePatch(controlPlane.type, { namespace, name: metadata.name }, { metadata: { finalizers } });
  }
}

async function deleteAllOfKind(client: KubeClient, kind: string, namespace: string): Promise<void> {
  const type = typeOf(kind);
  for (const { metadata } of (await client.list(type, { namespace })).items) {
    if (metadata.deletionTimestamp === undefined)
      await client.delete(type, metadata, { preconditions: { uid: metadata.uid ?? '' } });
  }
}

function typeOf(kind: string): ResourceType {
  return kinds.find(({ declaration }) => declaration.kind === kind)!.type;
}
