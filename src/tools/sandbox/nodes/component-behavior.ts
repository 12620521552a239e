import type { KubeObject } from '../../../kube/object.ts';
import { recordAt } from '../json.ts';
import type { PodBehavior } from './behavior.ts';
import { emulateNodeMaintenance } from './drain-behavior.ts';

/**
 * The termination message of a successful container, keyed by the Pod's component label. The sandbox does not run
 * images, so it emulates their output.
 */
const terminationMessages: Readonly<Record<string, (pod: KubeObject) => string>> = {
  audit: () => 'audit none',
  'availability-zones': () => 'none',
  'cell-setup': ({ metadata: { uid = '' } }) => uid,
  'deregister-hosts': () => 'none',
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
  getNode: (name: string) => KubeObject | undefined,
): PodBehavior {
  const [, statefulSetName = '', ordinal] = /^(.*)-(\d+)$/.exec(pod.metadata.name) ?? [];
  const count = recordAt(getSecret(`${statefulSetName}${membersSecretSuffix}`), 'data')['count'];
  // Emulate the scale-down of a clustered StatefulSet. A Pod becomes unready if its ordinal is at or above the desired
  // Pod count.
  if (count !== undefined && Number(ordinal) >= Number(atob(String(count)))) return { neverReady: true };
  const component = pod.metadata.labels?.['app.kubernetes.io/component'] ?? '';
  if (component === 'node-maintenance') return emulateNodeMaintenance(pod, getNode);
  const terminationMessage = Object.hasOwn(terminationMessages, component)
    ? terminationMessages[component]?.(pod)
    : undefined;
  return terminationMessage === undefined ? {} : { terminationMessage };
}
