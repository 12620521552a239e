import type { KubeObject } from '../../kube/object.ts';
import { recordAt } from '../json.ts';
import type { PodBehavior } from './behavior.ts';

/**
 * The termination message that a container writes when it succeeds, keyed by the Pod's component label. The sandbox
 * does not run images, so it emulates their output.
 */
const terminationMessages: Readonly<Record<string, (pod: KubeObject) => string>> = {
  'cell-setup': ({ metadata: { uid = '' } }) => uid,
  'deregister-hosts': () => 'none',
};

/** The name suffix of the Secret that holds the desired number of members (Pods) of a clustered StatefulSet. */
const membersSecretSuffix = '-members';

/**
 * Returns true if the Secret holds the desired number of members (Pods) of a clustered StatefulSet. Simulated Pods
 * beyond that number stop being ready.
 */
export function isMemberCountSecret({ metadata }: KubeObject): boolean {
  return metadata.name.endsWith(membersSecretSuffix);
}

/**
 * Returns the simulated behavior that imitates the real program in the Pod, such as its termination message.
 * `getSecret` reads a Secret from the Pod's namespace.
 */
export function emulateComponentBehavior(
  pod: KubeObject,
  getSecret: (name: string) => KubeObject | undefined,
): PodBehavior {
  const [, statefulSetName = '', ordinal] = /^(.*)-(\d+)$/.exec(pod.metadata.name) ?? [];
  const count = recordAt(getSecret(`${statefulSetName}${membersSecretSuffix}`), 'data')['count'];
  // Emulate the scale-down of a clustered StatefulSet: a Pod beyond the desired member count leaves the cluster and
  // stops being ready.
  if (count !== undefined && Number(ordinal) >= Number(atob(String(count)))) return { neverReady: true };
  const component = pod.metadata.labels?.['app.kubernetes.io/component'] ?? '';
  const terminationMessage = Object.hasOwn(terminationMessages, component)
    ? terminationMessages[component]?.(pod)
    : undefined;
  return terminationMessage === undefined ? {} : { terminationMessage };
}
