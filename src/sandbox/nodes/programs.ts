import type { KubeObject } from '../../kube/object.ts';
import { recordAt } from '../json.ts';
import type { PodBehavior } from './behaviour.ts';

/** What programs say as they end well, by the component whose Pods run them: images have no programs here. */
const terminationMessages: Readonly<Record<string, (pod: KubeObject) => string>> = {
  'cell-setup': ({ metadata: { uid = '' } }) => uid,
  'forget-hosts': () => 'none',
};

/** The end of the name of a Secret that tells the Pods of a StatefulSet how many they are to be. */
const membersSecretSuffix = '-members';

/** Whether programs that run go by what this Secret says. */
export function isMemberCountSecret({ metadata }: KubeObject): boolean {
  return metadata.name.endsWith(membersSecretSuffix);
}

/** What a Pod does because of the program in it; `secret`: one of its namespace. */
export function emulateComponentBehavior(
  pod: KubeObject,
  getSecret: (name: string) => KubeObject | undefined,
): PodBehavior {
  const [, statefulSetName = '', ordinal] = /^(.*)-(\d+)$/.exec(pod.metadata.name) ?? [];
  const count = recordAt(getSecret(`${statefulSetName}${membersSecretSuffix}`), 'data')['count'];
  // Who is one too many leaves its cluster, and answers nobody from then on.
  if (count !== undefined && Number(ordinal) >= Number(atob(String(count)))) return { neverReady: true };
  const component = pod.metadata.labels?.['app.kubernetes.io/component'] ?? '';
  const terminationMessage = Object.hasOwn(terminationMessages, component)
    ? terminationMessages[component]?.(pod)
    : undefined;
  return terminationMessage === undefined ? {} : { terminationMessage };
}
