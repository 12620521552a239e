import type { KubeObject } from '../../../kube/object.ts';
import { recordAt } from '../json.ts';
import { type PodBehavior, passWith } from './behavior.ts';
import { emulateNodeMaintenance, emulateRecovery } from './instance-behavior.ts';

/** The `params` of a successful container, by the Pod's component label. The sandbox emulates them, because it runs no images. */
const results: Readonly<Record<string, (pod: KubeObject) => object>> = {
  audit: () => ({ differences: [] }),
  'availability-zones': () => ({ hosts: {} }),
  'cell-setup': ({ metadata: { uid } }) => ({ uuid: uid }),
  'deregister-hosts': () => ({ hosts: {} }),
};

/**
 * The name suffix of a member count Secret. Such a Secret specifies how many Pods (members) a clustered StatefulSet
 * should have.
 */
const membersSecretSuffix = '-members';

/**
 * Returns true for a member count Secret, which specifies how many Pods a clustered StatefulSet should have. Any
 * surplus Pod becomes unready.
 */
export function isMemberCountSecret({ metadata }: KubeObject): boolean {
  return metadata.name.endsWith(membersSecretSuffix);
}

/**
 * Returns a behavior that imitates the Pod's real program, for example by writing its termination message. `getSecret`
 * reads a Secret from the Pod's namespace.
 */
export function emulateComponentBehavior(
  pod: KubeObject,
  getSecret: (name: string) => KubeObject | undefined,
  listNodes: () => readonly KubeObject[],
): PodBehavior {
  const [, statefulSetName = '', ordinal] = /^(.*)-(\d+)$/.exec(pod.metadata.name) ?? [];
  const count = recordAt(getSecret(`${statefulSetName}${membersSecretSuffix}`), 'data')['count'];
  // Emulate the scale-down of a clustered StatefulSet. A Pod becomes unready if its ordinal is at or above the desired
  // Pod count.
  if (count !== undefined && Number(ordinal) >= Number(atob(String(count)))) return { neverReady: true };
  const component = pod.metadata.labels?.['app.kubernetes.io/component'] ?? '';
  if (component === 'node-maintenance') return emulateNodeMaintenance(pod, listNodes());
  if (component === 'instance-recovery') return emulateRecovery(pod, listNodes());
  const params = Object.hasOwn(results, component) ? results[component]?.(pod) : undefined;
  return params === undefined ? {} : passWith(params);
}
