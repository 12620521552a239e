import { z } from 'zod';
import type { KubeObject } from '../../kube/object.ts';
import type { Scope } from '../engine/scope.ts';
import { isTroubled } from './data/in-turn.ts';

/** Of a service. */
export const availability = z
  .enum(['Single', 'HA'])
  .optional()
  .describe(
    'Whether the service is tuned for high availability. HA raises the CPU request of the API Pods and shortens timeouts, so that the service quickly fails over when a database or RabbitMQ cluster member stops responding. Single keeps the standard settings. If omitted, the service is tuned for high availability when its dependencies, such as MariaDB, run as clusters.',
  );

/** The field by which what is used so is a cluster. */
export const ofClusters = { database: 'galeraEnabled', messaging: 'clusterEnabled', network: 'enableRaftClustering' };

/** Whether what a service uses so is a cluster, and it is to count on that. */
export function usesCluster<Spec>(scope: Scope<Spec>, use: keyof typeof ofClusters): boolean {
  if (!scope.uses(use) || specOf(scope.cr)['availability'] === 'Single') return false;
  return specOf(scope.peer(use).object)[ofClusters[use]] === true;
}

/** Whether a service is meant to lose nodes. */
export function isHighlyAvailable<Spec>(scope: Scope<Spec>): boolean {
  return specOf(scope.cr)['availability'] === 'HA' || usesCluster(scope, 'database');
}

/**
 * The Pods of a lost node all load at once on the others, and processors are shared by what is asked for: so an API asks for
 * more than it needs at rest, and the one that all others ask for most.
 */
export function shareOfApi<Spec>(scope: Scope<Spec>): { readonly cpu?: string } {
  return isHighlyAvailable(scope) ? { cpu: scope.kind === 'Keystone' ? '300m' : '150m' } : {};
}

/** Of a Pod that is the only one and holds nothing: it leaves a lost node at once, not after Kubernetes' five minutes. */
const leavesLostNode = ['not-ready', 'unreachable'].map((taint) => ({
  key: `node.kubernetes.io/${taint}`,
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds: 0,
}));

interface Block {
  readonly replicas?: number;
  readonly northboundDBReplicas?: number;
  readonly southboundDBReplicas?: number;
  readonly northdReplicas?: number;
  readonly resources?: object;
  readonly tolerations?: readonly { readonly key?: string }[];
}

interface Turn {
  /** What `availability: HA` makes of its block; what that says itself stays. */
  readonly spec: (own: Block) => object;
  /** The same until it is its turn. */
  readonly before: (own: Block) => object;
  /** By the spec of its resource, and whether the database is a cluster. */
  readonly isTaken: (spec: ReturnType<typeof specOf>, hasBegun: boolean) => boolean;
}

const cluster = (flag: string): Turn => ({
  spec: ({ replicas = 3 }) => ({ [flag]: true, replicas }),
  before: ({ replicas = 1 }) => (replicas > 1 ? { replicas: 1 } : {}),
  isTaken: (spec) => spec[flag] === true,
});

const api: Turn = {
  spec: ({ replicas = 2 }) => ({ availability: 'HA', replicas }),
  before: () => ({ availability: 'Single' }),
  isTaken: ({ availability: said }, hasBegun) => (said === undefined ? hasBegun : said === 'HA'),
};

const unsaid = ({ tolerations = [] }: Block) =>
  leavesLostNode.filter(({ key }) => tolerations.every((own) => own.key !== key));

/** The parts of a control plane, in the order in which those of a running one become highly available. */
const turns: Readonly<Record<string, Turn>> = {
  MariaDB: cluster(ofClusters.database),
  RabbitMQ: cluster(ofClusters.messaging),
  OVNNetwork: {
    ...cluster(ofClusters.network),
    spec: (own) => ({
      enableRaftClustering: true,
      northboundDBReplicas: own.northboundDBReplicas ?? 3,
      southboundDBReplicas: own.southboundDBReplicas ?? 3,
      northdReplicas: own.northdReplicas ?? 2,
    }),
    before: () => ({ northboundDBReplicas: 1, southboundDBReplicas: 1 }),
  },
  // The node that goes may take Memcached along, and then all ask Keystone for every token: one Pod alone was not enough.
  Keystone: { ...api, spec: ({ replicas = 3 }) => api.spec({ replicas }) },
  Glance: { ...api, spec: () => ({ availability: 'HA' }) },
  Placement: api,
  Neutron: api,
  Nova: api,
  // The last: until their turn its clients do without one that was replaced for five minutes.
  Memcached: {
    spec: (own) => ({
      tolerations: [...(own.tolerations ?? []), ...unsaid(own)],
      // With its usual share it took 23 s to start beside the other Pods of a drained node.
      resources: own.resources ?? { requests: { cpu: '200m' } },
    }),
    before: () => ({}),
    isTaken: (spec) => unsaid(spec).length === 0,
  },
};

/**
 * What a part of a highly available control plane has besides its block. Each waits until those before it are Ready so: all
 * at once, nobody was answered for minutes. One that is made anew, or has had its turn, waits for nobody.
 */
export function highlyAvailable(kind: string, own: Block, made: (kind: string) => KubeObject | undefined): object {
  const hasBegun = specOf(made('MariaDB'))[ofClusters.database] === true;
  const there = Object.entries(turns).flatMap(([name, turn]) => {
    const live = made(name);
    return live === undefined ? [] : [{ live, turn, isTaken: turn.isTaken(specOf(live), hasBegun) }];
  });
  const at = there.findIndex(({ live, isTaken }) => live.kind === kind && !isTaken);
  // A service that was not told to wait would follow its database at once.
  const areTold = there.every(({ live, turn, isTaken }) => isTaken || !turn.isTaken(specOf(live), true));
  const isItsTurn =
    at < 0 || (areTold && there.slice(0, at).every(({ live, isTaken }) => isTaken && !isTroubled(live)));
  return turns[kind]?.[isItsTurn ? 'spec' : 'before'](own) ?? {};
}

function specOf(object: KubeObject | undefined): Readonly<Record<string, unknown>> {
  return (object?.['spec'] ?? {}) as Record<string, unknown>;
}
