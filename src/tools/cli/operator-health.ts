import type { KubeClient } from '../../kube/client.ts';
import { ignoreApiError, isApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject, type Lease } from '../../kube/object.ts';
import { sleep, type Clock } from '../../kube/clock.ts';
import type { SuggestedAction } from '../diagnosis/advice.ts';
import type { OperatorDefinition } from '../../machines/engine/operator-definition.ts';

/** Returns the label selector of the operator's Pods. */
export const getPodSelector = ({ name }: OperatorDefinition): string => `app.kubernetes.io/name=${name}`;
/** Returns the label of the objects that the quickstart created. Its value is the namespace of the cloud. */
export const getQuickstartLabel = ({ group }: OperatorDefinition): string => `${group}/quickstart`;

/** Whether the operator is running, according to its leader Lease. */
export interface OperatorHealth {
  /**
   * `unresponsive`: the Lease is no longer renewed. `notFound`: no operator has ever become the leader in this
   * namespace. `forbidden`: the user lacks permission to read the Lease.
   */
  readonly state: 'running' | 'unresponsive' | 'notFound' | 'forbidden';
  /** The time of the last renewal. */
  readonly renewedAt?: string | undefined;
  /** Set while the operator is running. */
  readonly lease?: Lease;
}

/** Returns the namespace of the operator that manages a custom resource. The operator records it in an annotation. */
export function getOperatorNamespace(operator: OperatorDefinition, { metadata }: KubeObject): string {
  return metadata.annotations?.[operator.annotations.operator] ?? operator.name;
}

/**
 * Checks whether the operator is running. A running operator renews its leader Lease every two seconds. If the Lease
 * appears expired, the function polls it for four seconds, because the local clock may be wrong.
 */
export async function checkOperatorHealth(
  operator: OperatorDefinition,
  client: KubeClient,
  clock: Clock,
  namespace: string,
): Promise<OperatorHealth> {
  const readLease = () => client.get(Builtin.Lease, { namespace, name: operator.name });
  try {
    const first = await readLease();
    const renewedAt = first.spec?.renewTime;
    if (isLeaseFresh(first, clock.now())) return { state: 'running', renewedAt, lease: first };
    for (let attempt = 0; attempt < 4; attempt++) {
      await sleep(clock, 1000);
      const lease = await readLease();
      if (!!lease.spec?.holderIdentity && lease.spec.renewTime !== renewedAt)
        return { state: 'running', renewedAt: new Date(clock.now()).toISOString(), lease };
    }
    return { state: 'unresponsive', renewedAt };
  } catch (error) {
    if (isApiError(error, 'NotFound')) return { state: 'notFound' };
    if (isApiError(error, 'Forbidden')) return { state: 'forbidden' };
    throw error;
  }
}

function isLeaseFresh({ spec = {} }: Lease, now: number): boolean {
  const { holderIdentity, renewTime = '', leaseDurationSeconds = 15 } = spec;
  const ageMs = now - Date.parse(renewTime);
  return !!holderIdentity && ageMs > -2000 && ageMs < leaseDurationSeconds * 1000;
}

/**
 * Returns advice if the operator's Deployment is missing, is scaled to zero or has no ready Pod. Returns undefined if a
 * Pod is ready or the user may not read the Deployment.
 */
export async function diagnoseOperatorDeployment(
  operator: OperatorDefinition,
  client: KubeClient,
  namespace: string,
): Promise<SuggestedAction | undefined> {
  try {
    const { spec, status } = await client.get(Builtin.Deployment, { namespace, name: operator.name });
    if (spec?.replicas === 0)
      return {
        description: `The operator is not running, because Deployment/${operator.name} is scaled to zero replicas. Scale it up.`,
        commands: [`kubectl -n ${namespace} scale deployment/${operator.name} --replicas=2`],
      };
    if ((status?.readyReplicas ?? 0) > 0) return undefined;
    const { items: nodes = [] } = (await ignoreApiError(client.list(Builtin.Node), 'Forbidden')) ?? {};
    if (nodes.length > 0 && nodes.every((node) => node.spec?.unschedulable === true))
      return {
        description:
          'No operator Pod is ready, and every node is cordoned. A drain cannot finish, because no other node can run the evicted Pods. Uncordon a node.',
        commands: [`kubectl uncordon ${nodes[0]?.metadata.name}`],
      };
    return {
      description: `No operator Pod is ready. Check the status and Events of the Pods in namespace ${namespace}.`,
      commands: [`kubectl -n ${namespace} get deployment,pods`, `kubectl -n ${namespace} describe pods`],
    };
  } catch (error) {
    if (isApiError(error, 'NotFound')) {
      const live = await ignoreApiError(client.get(Builtin.Namespace, { name: namespace }), 'NotFound', 'Forbidden');
      if (live?.metadata.labels?.[getQuickstartLabel(operator)] !== undefined)
        return {
          description:
            'The operator runs outside this cluster, and only while the quickstart runs. If it has stopped, start it again. In a clone, the command is `npm run quickstart`.',
          commands: ['openstack-operator quickstart'],
        };
      const description = `Deployment/${operator.name} does not exist in namespace ${namespace}. Install the operator.`;
      return { description, commands: [operator.installation.operator] };
    }
    if (isApiError(error, 'Forbidden')) return undefined;
    throw error;
  }
}
