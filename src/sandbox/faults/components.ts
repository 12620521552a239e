import { Builtin, type KubeObject } from '../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { recordAt } from '../json.ts';

/**
 * Derives a component's two names from its labels. A fault can target either name. The short name, such as `api`,
 * matches that component in every service. The long name, such as `keystone-api`, matches it in one service. Returns an
 * empty list if the component label is missing.
 */
export function componentNamesFromLabels(labels: KubeObject['metadata']['labels'] = {}): readonly string[] {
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
