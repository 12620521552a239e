/** Gives the upgrade of a test the backup that it waits for, as a user with another backup tool does. */
import { refOf, type KubeObject } from '../../src/kube/object.ts';
import { getControllerRef } from '../../src/machines/engine/ownership.ts';
import type { StoredResource } from '../../src/machines/engine/status/stored-status.ts';
import { API_GROUP, Annotation } from '../../src/machines/openstack/operator.ts';
import type { SimulatedCluster } from '../../src/tools/sandbox/cluster.ts';

/** Returns the arguments with which kubectl records a backup of each MariaDB in the namespace. */
export function recordBackupArgs(namespace: string): string[] {
  const annotation = `${Annotation.backedUpAt}=${new Date().toISOString()}`;
  return ['annotate', '-n', namespace, '--overwrite', 'mariadb', '--all', annotation];
}

/** Records a backup of each MariaDB in a simulated cluster, or in one of its namespaces. */
export function recordBackup({ api }: SimulatedCluster, namespace?: string): void {
  const type = api.registry.byKind(`${API_GROUP}/v1alpha1`, 'MariaDB');
  if (type === undefined) return;
  const metadata = { annotations: { [Annotation.backedUpAt]: new Date(api.clock.now()).toISOString() } };
  for (const mariadb of api.store.list(type, namespace))
    api.mergePatch(type, refOf(mariadb), { metadata }, { manager: 'backup-tool' });
}

type Resource = StoredResource<{ backupBeforeUpgrade: object }>;

/** Returns the `release` and `image` fields of a spec and of its sections. */
function listVersions({ spec = {} }: KubeObject): string {
  const sections: [string, Resource['spec']][] = [['', spec as object], ...Object.entries(spec as object)];
  return sections
    .flatMap(([name, each]) => ((each?.release ?? each?.image) ? [name, each?.release, each?.image] : []))
    .join();
}

/**
 * Records a backup whenever a test edits a version, and again if that backup expires before the upgrade starts. It skips
 * a control plane that sets `backupBeforeUpgrade`, because such a test is about the wait. Returns a function that stops it.
 */
export function backUpBeforeUpgrades(world: SimulatedCluster): () => void {
  return world.api.store.subscribe(undefined, ({ type, object, previous }) => {
    const { apiVersion, metadata, spec, status }: Resource = object;
    if (type !== 'MODIFIED' || previous === undefined || !apiVersion.startsWith(API_GROUP)) return;
    if (getControllerRef(object) !== undefined || spec?.backupBeforeUpgrade !== undefined) return;
    const { status: before }: Resource = previous;
    const isWaiting = [before, status].map((each) => each?.machine?.revision?.approval?.losses.length === 0);
    // The write that caused this event must finish first.
    if (listVersions(object) !== listVersions(previous) || (isWaiting[1] && !isWaiting[0]))
      queueMicrotask(() => recordBackup(world, metadata.namespace));
  });
}
