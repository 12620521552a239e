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

const manifests = 'in the folder of the version that you installed';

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
          ? [['all of it, and what it has made at others', ...own].join(', '), 'nothing']
          : ['Pods, Services, Jobs', own.length === 0 ? 'what it has made at others' : own.join(', ')]),
      ];
    }),
  );
  const head = [...(namespace === undefined ? ['NAMESPACE'] : []), 'RESOURCE', 'POLICY', 'GOES', 'STAYS'];
  const blind =
    ownerless === undefined ? 'Secrets and claims may not be listed with your rights: they are not named here\n' : '';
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
    const said = `the databases of ${names} go with MariaDB/${name} in ${namespace}, whose deletionPolicy is Delete\n`;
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
      ? 'waits for those that refer to it'
      : strangers.length > 0 && !finalizers.includes(FINALIZER)
        ? `is held by the finalizer ${strangers.join(', ')}, which is not the operator's`
        : isSeen
          ? messageOf(summary)
          : 'the operator has not seen that it is being deleted: does it run? kubectl get pods -n openstack-operator';
  return plain(`${glyphs[summary.health]} ${summary.kind}/${summary.name} is still there: ${why}\n`);
}

/** What no resource has any more. */
export function leftText(left: readonly KubeObject[] | undefined, namespace: string | undefined): string {
  if (left === undefined) return 'whether Secrets and claims are left cannot be told with your rights\n';
  if (left.length === 0) return 'nothing is left of what the operator made\n';
  const rows = left.map((object) => [
    ...(namespace === undefined ? [object.metadata.namespace ?? ''] : []),
    `  ${named(object)}`,
    `of ${ownerOf(object) ?? 'nobody knows whom'}`,
  ]);
  const where = namespace === undefined ? '-n NAMESPACE' : `-n ${namespace}`;
  const kinds = [...new Set(left.map(({ kind }) => kind.toLowerCase()))].join(',');
  return `left, and taken back by a resource of the same kind and name:\n${table(rows)}to have it gone for good, with all the data in it: kubectl delete ${where} ${kinds} -l ${Label.managedBy}=${MANAGED_BY}\nof one resource, and only what nobody uses: kubectl openstack leftovers ${where} --delete KIND/NAME\n`;
}

/** How the operator goes, and when its definitions may. */
export function removalText(others: readonly string[] | undefined): string {
  if (others === undefined)
    return 'the operator and its CRDs may go when no namespace has a resource of theirs: that cannot be told with your rights\n';
  if (others.length > 0) {
    const some = others.slice(0, 5).join(', ');
    const more = others.length > 5 ? `, and ${others.length - 5} more` : '';
    return `the operator and its CRDs have to stay: there is ${some}${more}\n`;
  }
  return (
    `the operator may go, and then its CRDs; ${manifests}:\n` +
    '  helm uninstall openstack-operator -n openstack-operator    # without Helm: kubectl delete -k config/\n' +
    '  kubectl delete -k crds/\n' +
    'with Namespace/openstack-operator goes the key by which it knows what it made: keep it as long as anything is left\n'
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
