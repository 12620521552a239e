/**
 * Stops the services of a control plane for a restore, and resumes them. The annotation `restore` on the MariaDB is a
 * lock against backups and other restores. On a service, it shows that the restore has paused that service.
 */

import { Builtin, refOf } from '../../../kube/object.ts';
import { Annotation, KubernetesLabel, Label } from '../../engine/annotations.ts';
import { getControllerRef } from '../../engine/ownership.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { readStoredStatus, type StoredResource } from '../../engine/status/stored-status.ts';
import { buildDeleteAction } from '../../resources/delete-action.ts';
import { findActiveBackup } from '../../resources/migration-job.ts';
import { hasPodFinished, isPodTerminating } from '../../resources/pods.ts';
import {
  annotate,
  componentName,
  describeObject,
  getMariaDB,
  listPodsOf,
  listServices,
  restoreOf,
  waitFor,
  type CloudService,
  type DataKinds,
} from './cloud.ts';
import type { CommonSpec } from './spec.ts';
import { getMilestone, type TaskProgress } from './tasks.ts';

type Scope = RenderContext<CommonSpec>;

/** The components that keep running during a restore, but cache data from the databases. */
const cachingComponents = { Memcached: ['server'], Nova: ['compute', 'compute-node'] };

/** Returns the next step of locking the MariaDB, pausing the services and scaling their Deployments to zero. */
export function stopServices(scope: Scope, kinds: DataKinds, mariadb: StoredResource): TaskProgress {
  const holder = restoreOf(mariadb);
  if (holder !== scope.name) {
    // The services stay paused after an interrupted restore is deleted, and the next restore takes over.
    const other = holder === undefined ? undefined : scope.getCustomResource(scope.kind, holder);
    if (other !== undefined) return waitFor(scope, other, `Waiting for ${describeObject(other)} to finish`);
    const backup = findActiveBackup(scope.lookup.namespacePods(), scope.now);
    if (backup !== undefined) return waitFor(scope, backup, `Waiting for the backup in ${describeObject(backup)}`);
    return annotate(kinds.mariadb.type, mariadb, { [Annotation.restore]: scope.name }, 'locking the databases');
  }
  const steps = listServices(scope, kinds).flatMap((service) => stopService(scope, service) ?? []);
  return steps.find((step) => 'verb' in step) ?? steps[0];
}

function stopService(scope: Scope, { kind, live }: CloudService): TaskProgress {
  const { name, uid, annotations } = live.metadata;
  if (annotations?.[Annotation.paused] !== 'true') {
    const pause = { [Annotation.paused]: 'true', [Annotation.restore]: scope.name };
    return annotate(kind.type, live, pause, `pausing ${describeObject(live)}`);
  }
  if (readStoredStatus(live)?.state !== 'Paused')
    return waitFor(scope, live, `Waiting for ${describeObject(live)} to pause`);
  const deployments = scope.lookup
    .listLabeled(Builtin.Deployment, { kind: live.kind, name })
    .filter((deployment) => getControllerRef(deployment)?.uid === uid);
  const running = deployments.find(({ spec }) => spec?.replicas !== 0);
  if (running !== undefined) {
    const patch = { metadata: { uid: running.metadata.uid }, spec: { replicas: 0 } };
    const why = `scaling ${describeObject(running)} to zero replicas`;
    return { verb: 'patch', type: Builtin.Deployment, ref: refOf(running), patch, why };
  }
  const components = new Set(deployments.map(({ spec }) => spec?.selector.matchLabels?.[Label.component]));
  const pod = listPodsOf(scope, live.kind, name).find(
    (each) =>
      !hasPodFinished(each) &&
      (KubernetesLabel.job in (each.metadata.labels ?? {}) || components.has(each.metadata.labels?.[Label.component])),
  );
  return pod && waitFor(scope, pod, `Waiting for ${describeObject(pod)} to terminate`);
}

/** Returns the next step of restarting the Pods with cached data, resuming the services and unlocking the MariaDB. */
export function resumeServices(scope: Scope, kinds: DataKinds): TaskProgress {
  const importedAt = getMilestone(scope, 'importedAt');
  if (importedAt === undefined) return waitFor(scope, scope.cr, 'Waiting for the import of the databases');
  const mariadb = getMariaDB(scope);
  if (mariadb === undefined || restoreOf(mariadb) !== scope.name) return undefined;
  const stale = Object.entries(cachingComponents)
    .flatMap(([kind, components]) =>
      listPodsOf(scope, kind, componentName(scope, kind.toLowerCase())).filter(({ metadata }) =>
        components.includes(metadata.labels?.[Label.component] ?? ''),
      ),
    )
    .find((pod) => !isPodTerminating(pod) && (pod.metadata.creationTimestamp ?? '') < importedAt);
  if (stale !== undefined)
    return buildDeleteAction(Builtin.Pod, stale, 'Background', 'restarting a Pod that caches the previous data');
  const paused = listServices(scope, kinds).find(({ live }) => restoreOf(live) !== undefined);
  if (paused === undefined)
    return annotate(kinds.mariadb.type, mariadb, { [Annotation.restore]: null }, 'unlocking the databases');
  const resume = { [Annotation.paused]: null, [Annotation.restore]: null };
  return annotate(paused.kind.type, paused.live, resume, `resuming ${describeObject(paused.live)}`);
}
