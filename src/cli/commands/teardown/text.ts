import type { KubeObject } from '../../../kube/object.ts';
import { plain } from '../../../kube/plain.ts';
import { FINALIZER, Label, MANAGED_BY } from '../../../machines/engine/annotations.ts';
import { messageOf } from '../../../web/instances.ts';
import { glyphs } from '../../../web/health.ts';
import { usesOf } from '../../answers.ts';
import type { Entry } from '../../cloud.ts';
import { ownerOf } from '../../held.ts';
import type { Group } from './order.ts';
import { table } from '../../text.ts';

/** What goes and what stays of each, by its policy. */
export function planText(
  groups: readonly Group[],
  ownerless: readonly KubeObject[] | undefined,
  namespace: string | undefined,
): string {
  const rows = groups.flatMap(({ members }) =>
    members.map((entry, index) => {
      const { kind, name, namespace: place } = entry.summary;
      const own = ownerless?.filter((object) => isOf(object, entry)).map(named) ?? [];
      return [
        ...(namespace === undefined ? [place] : []),
        `${index === 0 ? '' : '  '}${kind}/${name}`,
        policyOf(entry),
        ...(policyOf(entry) === 'Delete'
          ? [['workloads, any databases and catalog entries', ...own].join(', '), 'none']
          : ['workloads', own.length === 0 ? 'any databases and catalog entries' : own.join(', ')]),
      ];
    }),
  );
  const head = [...(namespace === undefined ? ['NAMESPACE'] : []), 'RESOURCE', 'POLICY', 'DELETED', 'RETAINED'];
  const blind =
    ownerless === undefined
      ? 'This table omits Secrets and PersistentVolumeClaims, because you do not have permission to list them.\n'
      : '';
  return `${table([head, ...rows])}${lossText(groups.flatMap(({ members }) => members))}${blind}`;
}

/** What `Retain` does not keep: the databases of services go with the server that they are in. */
function lossText(entries: readonly Entry[]): string {
  const lines = entries.flatMap((server) => {
    if (server.summary.kind !== 'MariaDB' || policyOf(server) !== 'Delete') return [];
    const { namespace, name } = server.summary;
    const users = entries.filter(
      (entry) =>
        policyOf(entry) !== 'Delete' &&
        entry.summary.namespace === namespace &&
        usesOf(entry).some((used) => used.kind === 'MariaDB' && used.name === name),
    );
    const names = users.map(({ summary }) => `${summary.kind}/${summary.name}`).join(', ');
    const said = `Warning: MariaDB/${name} in namespace ${namespace} has deletionPolicy: Delete, so the databases of ${names} are also deleted.\n`;
    return users.length === 0 ? [] : [plain(said)];
  });
  return lines.join('');
}

/** Of one that is still there: who has to let it go. */
export function heldText({ summary, cr }: Entry): string {
  const { finalizers = [], deletionTimestamp } = cr.metadata;
  const strangers = finalizers.filter((name) => name !== FINALIZER);
  const isSeen = summary.state.startsWith('Deleting');
  const why =
    deletionTimestamp === undefined
      ? 'Other custom resources depend on this one and must be deleted first.'
      : strangers.length > 0 && !finalizers.includes(FINALIZER)
        ? `The finalizer ${strangers.join(', ')} blocks the deletion. Another controller must remove this finalizer.`
        : isSeen
          ? messageOf(summary)
          : 'The operator has not observed the deletion. Check that the operator is running: kubectl get pods -n openstack-operator';
  return plain(`${glyphs[summary.health]} ${summary.kind}/${summary.name} still exists. ${why}\n`);
}

/** What no resource has any more. */
export function leftText(left: readonly KubeObject[] | undefined, namespace: string | undefined): string {
  if (left === undefined)
    return 'Could not check for retained Secrets and PersistentVolumeClaims: permission denied.\n';
  if (left.length === 0) return 'No operator-managed objects remain.\n';
  const rows = left.map((object) => [
    ...(namespace === undefined ? [object.metadata.namespace ?? ''] : []),
    `  ${named(object)}`,
    `from ${ownerOf(object) ?? 'an unknown resource'}`,
  ]);
  const where = namespace === undefined ? '-n NAMESPACE' : `-n ${namespace}`;
  const kinds = [...new Set(left.map(({ kind }) => kind.toLowerCase()))].join(',');
  return `The following objects were retained. If you recreate a deleted custom resource with the same kind and name, the operator reuses the objects that belonged to it.\n${table(rows)}To permanently delete all retained objects and their data, run: kubectl delete ${where} ${kinds} -l ${Label.managedBy}=${MANAGED_BY}\nTo delete only the retained objects of one custom resource, run: kubectl openstack retained ${where} --delete KIND/NAME\n`;
}

/** How the operator goes, and when its definitions may. */
export function removalText(others: readonly string[] | undefined): string {
  if (others === undefined)
    return 'Before you uninstall the operator and its CRDs, make sure that no other namespace contains OpenStack custom resources. This command could not check, because you do not have permission to list them in all namespaces.\n';
  if (others.length > 0) {
    const some = others.slice(0, 5).join(', ');
    const more = others.length > 5 ? `, and ${others.length - 5} more` : '';
    return `Do not uninstall the operator or its CRDs. These custom resources still need the operator: ${some}${more}.\n`;
  }
  return (
    'You can now uninstall the operator and its CRDs. In a checkout of the installed version, run:\n' +
    '  helm uninstall openstack-operator -n openstack-operator    # without Helm: kubectl delete -k config/\n' +
    '  kubectl delete -k crds/\n' +
    'Keep Namespace/openstack-operator if you plan to reuse retained Secrets or volumes. That namespace contains the key that the operator needs to recognize them.\n'
  );
}

function policyOf({ cr }: Entry): string {
  return (cr['spec'] as { deletionPolicy?: string } | undefined)?.deletionPolicy ?? 'Retain';
}

function isOf(object: KubeObject, { summary }: Entry): boolean {
  return object.metadata.namespace === summary.namespace && ownerOf(object) === `${summary.kind}/${summary.name}`;
}

function named({ kind, metadata }: KubeObject): string {
  return `${kind}/${metadata.name}`;
}
