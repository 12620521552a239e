import type { KubeObject } from '../../kube/object.ts';
import { recordAt } from '../json.ts';
import type { PodBehavior } from './behavior.ts';

/**
 * The termination messages of successful containers, by component. The sandbox does not run images, so their output is
 * emulated.
 */
const terminationMessages: Readonly<Record<string, (pod: KubeObject) => string>> = {
  'cell-setup': ({ metadata: { uid = '' } }) => uid,
  'deregister-hosts': () => 'none',
};

/** The name suffix of the Secret that holds the desired member count of a StatefulSet. */
const membersSecretSuffix = '-members';

/** Returns true if the Secret holds a member count, which affects the behavior of running Pods. */
export function isMemberCountSecret({ metadata }: KubeObject): boolean {
  return metadata.name.endsWith(membersSecretSuffix);
}

/** Returns the behavior that emulates the process in a Pod. `getSecret` reads a Secret from the Pod's namespace. */
export function emulateComponentBehavior(
  pod: KubeObject,
  getSecret: (name: string) => KubeObject | undefined,
): PodBehavior {
  const [, statefulSetName = '', ordinal] = /^(.*)-(\d+)$/.exec(pod.metadata.name) ?? [];
  const count = recordAt(getSecret(`${statefulSetName}${membersSecretSuffix}`), 'data')['count'];
  // A member whose ordinal is outside the desired count leaves its cluster and stops being ready.
  if (count !== undefined && Number(ordinal) >= Number(atob(String(count)))) return { neverReady: true };
  const component = pod.metadata.labels?.['app.kubernetes.io/component'] ?? '';
  const terminationMessage = Object.hasOwn(terminationMessages, component)
    ? terminationMessages[component]?.(pod)
    : undefined;
  return terminationMessage === undefined ? {} : { terminationMessage };
}
