/** The faults of nodes, storage and the API server. Each target is a text, and an empty text selects the default. */

import { Builtin, qualifiedResourceName, type KubeObject, type ResourceType } from '../../../kube/object.ts';
import { recordAt } from '../json.ts';
import { markNodeUnreachable } from '../nodes/node-faults.ts';
import { badRequestError, forbiddenError, internalServerError } from '../status-errors.ts';
import { formatNames, type Fault, type FaultControls, type Repair } from './fault.ts';

/** The API server's error message when a webhook has no running Pods. */
const WEBHOOK_UNREACHABLE_MESSAGE =
  'Internal error occurred: failed calling webhook "dead.sandbox.example": failed to call webhook: Post ' +
  '"https://dead.sandbox.svc:443/validate?timeout=10s": dial tcp 10.96.0.99:443: connect: connection refused';

export const clusterFaults = {
  'node-lost': {
    appliesTo: 'node',
    description: 'The node becomes unreachable. Its Pods become not ready and are evicted after 30 seconds',
    inject: loseNode,
  },
  'node-reboot': {
    appliesTo: 'node',
    description: 'The node restarts once. Its containers stop, and start again after 30 seconds',
    inject: (cluster, name): Repair => {
      cluster.rebootNode(getNode(cluster.api, name).metadata.name, 30_000);
      return () => {};
    },
  },
  'nodes-cordoned': {
    appliesTo: 'cluster',
    description: 'All nodes are unschedulable',
    inject: cordonNodes,
  },
  'volume-lost': {
    appliesTo: 'PVC',
    description: 'The PersistentVolumeClaim is in the phase Lost until you remove the fault or the PVC is recreated',
    inject: loseVolume,
  },
  'quota-exceeded': {
    appliesTo: 'resource type',
    description: 'An exhausted quota rejects new objects of a resource type, such as secrets. Defaults to pods',
    inject: (cluster, resource) =>
      rejectCreates(cluster, resource, (type, name) => {
        const { plural } = type;
        const detail = `exceeded quota: sandbox, requested: ${plural}=1, used: ${plural}=12, limited: ${plural}=9`;
        return forbiddenError(qualifiedResourceName(type), name, detail);
      }),
  },
  'webhook-dead': {
    appliesTo: 'resource type',
    description: 'An unreachable admission webhook blocks new objects of a resource type. Defaults to pods',
    inject: (cluster, resource) =>
      rejectCreates(cluster, resource, () => internalServerError(WEBHOOK_UNREACHABLE_MESSAGE)),
  },
  slow: {
    appliesTo: 'cluster',
    description: 'Operations on the nodes take FACTOR times as long. Defaults to 10',
    inject: slowDown,
  },
  'api-410': {
    appliesTo: 'cluster',
    description: 'Resource versions for watches and paginated lists expire every 2 seconds (410 Gone)',
    inject: compactPeriodically,
  },
} satisfies Record<string, Fault<'node' | 'PVC' | 'resource type' | 'cluster', FaultControls, string>>;

function getNode(api: FaultControls['api'], name: string): KubeObject {
  const nodes = api.store.list(Builtin.Node);
  const node = nodes.find(({ metadata }) => metadata.name === name);
  if (node === undefined) {
    throw badRequestError(
      `Node '${name}' does not exist. Existing nodes: ${formatNames(nodes.map(({ metadata }) => metadata.name))}`,
    );
  }
  return node;
}

function loseNode({ api, disconnectNode }: FaultControls, name: string): Repair {
  const node = getNode(api, name);
  const reconnect = disconnectNode(name);
  const markReachable = markNodeUnreachable(api, node);
  return () => {
    markReachable();
    reconnect();
  };
}

function cordonNodes({ api }: FaultControls): Repair {
  const cordon = (unschedulable: boolean): void => {
    for (const { metadata } of api.store.list(Builtin.Node))
      api.update(Builtin.Node, metadata, (node) => ({ ...node, spec: { ...recordAt(node, 'spec'), unschedulable } }));
  };
  cordon(true);
  return () => cordon(false);
}

/** Marks a PVC as `Lost`. The repair marks it as `Bound` again, unless the PVC has been recreated. */
function loseVolume({ api }: FaultControls, claim: string): Repair {
  const all = api.store.list(Builtin.PersistentVolumeClaim);
  const matching = all.filter(
    ({ metadata }) => metadata.name === claim || `${metadata.namespace}/${metadata.name}` === claim,
  );
  if (matching.length === 0) {
    const names = formatNames(all.map(({ metadata }) => metadata.name));
    throw badRequestError(`PersistentVolumeClaim '${claim}' does not exist. Existing PVCs: ${names}`);
  }
  const setPhase = (phase: string): void => {
    for (const { metadata } of matching) {
      const live = api.find(Builtin.PersistentVolumeClaim, metadata);
      if (live?.metadata.uid !== metadata.uid) continue;
      api.setStatus(Builtin.PersistentVolumeClaim, metadata, { ...recordAt(live, 'status'), phase });
    }
  };
  setPhase('Lost');
  return () => setPhase('Bound');
}

/** Makes the API server reject all create requests for the resource type `plural`. An empty `plural` means Pods. */
function rejectCreates(
  { api }: FaultControls,
  plural: string,
  buildError: (type: ResourceType, name: string) => Error,
): Repair {
  const resource = plural === '' ? 'pods' : plural;
  const validTypes = api.registry.all().map(({ type }) => qualifiedResourceName(type));
  if (!validTypes.includes(resource))
    throw badRequestError(`Unknown resource type '${resource}'. Valid types: ${formatNames(validTypes)}`);
  const hook = (type: ResourceType, name: string): void => {
    if (qualifiedResourceName(type) === resource) throw buildError(type, name);
  };
  api.admissionHooks.add(hook);
  return () => void api.admissionHooks.delete(hook);
}

function slowDown({ setDelayFactor }: FaultControls, factor: string): Repair {
  if (factor !== '' && !(Number(factor) > 0))
    throw badRequestError(`FACTOR must be a positive number, but is '${factor}'`);
  setDelayFactor(Number(factor === '' ? 10 : factor));
  return () => setDelayFactor(1);
}

function compactPeriodically({ api }: FaultControls): Repair {
  let cancel = (): void => {};
  const compact = (): void => {
    api.compact();
    cancel = api.clock.after(2000, compact);
  };
  compact();
  return () => cancel();
}
