import { externalServerOf } from '../../../../machines/openstack/clients/external-server.ts';
import type { KubeObject } from '../../../../kube/object.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import { Label } from '../../../../machines/engine/annotations.ts';
import { getStatusMessage } from '../../../diagnosis/summary.ts';
import { healthGlyphs } from '../../../diagnosis/health.ts';
import { isControlledBy, listDependencyRefs } from '../../../diagnosis/owned.ts';
import type { ResourceEntry } from '../../resource-entries.ts';
import { getAnnotatedOwner, kindAndName } from '../../retained.ts';
import type { TeardownGroup } from './order.ts';
import { formatTable } from '../../format.ts';
import { getOperatorNamespace } from '../../operator-health.ts';
import { FINALIZER, MANAGED_BY } from '../../../../machines/openstack/operator.ts';

/** Formats a table that shows which objects each resource's deletion policy deletes or retains. */
export function formatTeardownPlan(
  groups: readonly TeardownGroup[],
  ownerless: readonly KubeObject[] | undefined,
  namespace: string | undefined,
): string {
  const rows = groups.flatMap(({ members }) =>
    members.map((entry, index) => {
      const { kind, name, namespace: resourceNamespace } = entry.summary;
      const dataObjects = ownerless?.filter((object) => belongsTo(object, entry)).map(kindAndName) ?? [];
      const serviceData = (entry.kind.plan.cleanUp ?? []).flatMap(({ removes }) => removes ?? []);
      const retained = (dataObjects.length === 0 ? serviceData : dataObjects).join(', ');
      const policy = getDeletionPolicy(entry, members);
      return [
        ...(namespace === undefined ? [resourceNamespace] : []),
        `${index === 0 ? '' : '  '}${kind}/${name}`,
        policy,
        ...(policy === 'Delete'
          ? [['workloads', ...serviceData, ...dataObjects].join(', '), 'none']
          : ['workloads', retained || (ownerless === undefined ? 'unknown' : 'none')]),
      ];
    }),
  );
  const header = [...(namespace === undefined ? ['NAMESPACE'] : []), 'RESOURCE', 'POLICY', 'DELETED', 'RETAINED'];
  const permissionNote =
    ownerless === undefined
      ? 'The table does not show which Secrets and PersistentVolumeClaims will be deleted or retained, because you do not have permission to list them.\n'
      : '';
  return `${formatTable([header, ...rows])}${formatDatabaseLossWarning(groups.flatMap(({ members }) => members))}${permissionNote}`;
}

/**
 * Warns if a service will lose its database despite the deletion policy `Retain`. This happens when its MariaDB has the
 * policy `Delete`.
 */
function formatDatabaseLossWarning(entries: readonly ResourceEntry[]): string {
  const lines = entries.flatMap((server) => {
    if (server.summary.kind !== 'MariaDB' || getDeletionPolicy(server, entries) !== 'Delete') return [];
    if (externalServerOf(server.cr) !== undefined) return [];
    const { namespace, name } = server.summary;
    const dependents = entries.filter(
      (entry) =>
        getDeletionPolicy(entry, entries) !== 'Delete' &&
        entry.summary.namespace === namespace &&
        listDependencyRefs(entry).some((dependency) => dependency.kind === 'MariaDB' && dependency.name === name),
    );
    const dependentNames = dependents.map(({ summary }) => `${summary.kind}/${summary.name}`).join(', ');
    const warning = `Warning: MariaDB/${name} in namespace ${namespace} has deletionPolicy: Delete, so deleting it also deletes the databases of these services: ${dependentNames}.\n`;
    return dependents.length === 0 ? [] : [sanitizeForTerminal(warning)];
  });
  return lines.join('');
}

/** Explains why a resource still exists after the timeout. */
export function formatBlockedDeletion({ kind, summary, cr }: ResourceEntry): string {
  const { finalizers = [], deletionTimestamp } = cr.metadata;
  const foreignFinalizers = finalizers.filter((name) => name !== FINALIZER);
  const finalizerName = foreignFinalizers.join(', ');
  const operatorNamespace = getOperatorNamespace(kind.operator, cr);
  const isDeletionObserved = summary.state.startsWith('Deleting');
  const reason =
    deletionTimestamp === undefined
      ? 'This custom resource cannot be deleted until the custom resources that depend on it are deleted.'
      : foreignFinalizers.length > 0 && !finalizers.includes(FINALIZER)
        ? `The finalizer ${finalizerName} blocks the deletion. This finalizer belongs to another controller, which must remove it.`
        : isDeletionObserved
          ? getStatusMessage(summary)
          : `The operator has not started to delete this custom resource. To check that the operator is running, run: kubectl get pods -n ${operatorNamespace}`;
  return sanitizeForTerminal(
    `${healthGlyphs[summary.health]} ${summary.kind}/${summary.name} still exists. ${reason}\n`,
  );
}

/** Lists the operator-managed objects that remain after a teardown, with the commands that delete them. */
export function formatRetainedAfterTeardown(
  retained: readonly KubeObject[] | undefined,
  namespace: string | undefined,
): string {
  if (retained === undefined)
    return 'Could not check whether any Secrets or PersistentVolumeClaims were retained, because you do not have permission to list them.\n';
  if (retained.length === 0) return 'No operator-managed objects remain.\n';
  const rows = retained.map((object) => [
    ...(namespace === undefined ? [object.metadata.namespace ?? ''] : []),
    `  ${kindAndName(object)}`,
    `from ${getAnnotatedOwner(object) ?? 'an unknown resource'}`,
  ]);
  const namespaceFlag = namespace === undefined ? '-n NAMESPACE' : `-n ${namespace}`;
  const kinds = [...new Set(retained.map(({ kind }) => kind.toLowerCase()))].join(',');
  return `The following objects were retained. If you recreate a deleted custom resource with the same kind and name, the operator reuses the objects that belonged to it.\n${formatTable(rows)}To permanently delete all retained objects and their data, run: kubectl delete ${namespaceFlag} ${kinds} -l ${Label.managedBy}=${MANAGED_BY}\nTo delete only the retained objects of one custom resource, run: kubectl openstack retained ${namespaceFlag} --delete KIND/NAME\n`;
}

/** Returns the commands that uninstall the operator and its CRDs, or a warning if custom resources may still exist. */
export function formatUninstallInstructions(remainingResources: readonly string[] | undefined): string {
  if (remainingResources === undefined)
    return 'Before you uninstall the operator and its CRDs, make sure that no other namespace contains OpenStack custom resources. This command could not check, because you do not have permission to list them in all namespaces.\n';
  if (remainingResources.length > 0) {
    const listed = remainingResources.slice(0, 5).join(', ');
    const more = remainingResources.length > 5 ? `, and ${remainingResources.length - 5} more` : '';
    const resourceNames = listed + more;
    return `Do not uninstall the operator or its CRDs. These custom resources still need the operator: ${resourceNames}.\n`;
  }
  return (
    'You can now uninstall the operator and its CRDs. In a Git checkout of the installed operator version, run:\n' +
    '  helm uninstall openstack-operator -n openstack-operator    # without Helm: kubectl delete -k config/\n' +
    '  kubectl delete -k crds/\n' +
    'Do not delete the namespace openstack-operator if you plan to reuse retained Secrets or volumes. That namespace holds the signing key that a reinstalled operator needs to verify that it owns those Secrets and volumes.\n'
  );
}

/**
 * Returns the policy that applies when the resource is deleted together with its owner. The owner overwrites the
 * resource's own `spec.deletionPolicy` before deleting it.
 */
function getDeletionPolicy({ cr }: ResourceEntry, entries: readonly ResourceEntry[]): string {
  const owner = entries.find((other) => isControlledBy(cr, other.cr));
  const managed = owner?.kind.managedResources.find(({ type }) => type.kind === cr.kind);
  return managed?.deletionPolicy?.(owner?.cr.spec) ?? cr.spec?.deletionPolicy ?? 'Retain';
}

function belongsTo(object: KubeObject, { summary }: ResourceEntry): boolean {
  return (
    object.metadata.namespace === summary.namespace && getAnnotatedOwner(object) === `${summary.kind}/${summary.name}`
  );
}
