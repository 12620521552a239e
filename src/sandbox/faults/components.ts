import { Builtin, type KubeObject } from '../../kube/object.ts';
import type { SandboxApi } from '../api/api.ts';
import { recordAt } from '../json.ts';

/** What a component may be called: `api`, that of every resource, or `keystone-api`. Nothing where the labels say none. */
export function componentNamesFromLabels(labels: KubeObject['metadata']['labels'] = {}): readonly string[] {
  const { 'app.kubernetes.io/component': name, 'app.kubernetes.io/instance': instance } = labels;
  return name === undefined ? [] : [name, `${instance}-${name}`];
}

/** The names of each component that there is: of Pods, and of what makes Pods. */
export function listComponentNames(api: SandboxApi): (readonly string[])[] {
  const podLabels = api.store.list(Builtin.Pod).map(({ metadata }) => metadata.labels);
  const templateLabels = [Builtin.Deployment, Builtin.StatefulSet, Builtin.DaemonSet, Builtin.Job]
    .flatMap((type) => api.store.list(type))
    .map((object) => recordAt(object, 'spec', 'template', 'metadata')['labels'] as Record<string, string> | undefined);
  return [...podLabels, ...templateLabels].map(componentNamesFromLabels).filter((names) => names.length > 0);
}
