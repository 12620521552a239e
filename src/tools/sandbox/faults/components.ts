import { Builtin, type KubeObject } from '../../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { isPodFinished } from '../controllers/pods.ts';
import { recordAt } from '../json.ts';

/**
 * Derives a component's two names from its labels. A fault can target either name. The short name, such as `api`,
 * matches that component in every service. The long name, such as `keystone-api`, matches it in one service. Returns an
 * empty list if the component label is missing.
 */
function componentNamesFromLabels(labels: KubeObject['metadata']['labels'] = {}): readonly string[] {
  const { 'app.kubernetes.io/component': name, 'app.kubernetes.io/instance': instance } = labels;
  return name === undefined ? [] : [name, `${instance}-${name}`];
}

/** Returns the names of every existing component, from the labels of Pods and workload templates. */
export function listComponentNames(api: SandboxApi): (readonly string[])[] {
  const podLabels = api.store.list(Builtin.Pod).map(({ metadata }) => metadata.labels);
  const templateLabels = [Builtin.Deployment, Builtin.StatefulSet, Builtin.DaemonSet, Builtin.Job]
    .flatMap((type) => api.store.list(type))
    .map((object) => recordAt(object, 'spec', 'template', 'metadata')['labels'] as Record<string, string> | undefined);
  return [...podLabels, ...templateLabels].map(componentNamesFromLabels).filter((names) => names.length > 0);
}

/** Selects the first `times` Pods of some components. It skips a Pod that has already finished when it is first seen. */
export function matchComponents(components: readonly string[], times = Infinity): (pod: KubeObject) => boolean {
  const affected = new Set<string>();
  return (pod) => {
    const { labels, uid = '' } = pod.metadata;
    if (!componentNamesFromLabels(labels).some((name) => components.includes(name))) return false;
    if (affected.size < times && !isPodFinished(pod)) affected.add(uid);
    return affected.has(uid);
  };
}
