import type { KubeObject } from '../../kube/object.ts';
import { Annotation } from './annotations.ts';
import type { Note } from './child.ts';
import type { Kind } from './kind.ts';
import { isSeveral } from './scope.ts';

/** How what a person asks for by an annotation has to look, and what to write. */
const forms: readonly (readonly [name: keyof typeof Annotation, form: RegExp, write: string])[] = [
  ['paused', /^(true|false)$/, '"true"'],
  [
    'acceptData',
    /^[^=:]{1,64}=(restored|empty)(:\S{1,32})?$/,
    'ID=restored if the volume contains restored data, or to ID=empty to accept an empty volume. Replace ID with the ID shown in the DataReplaced or VolumeReplaced condition message, or in status.dataID',
  ],
  [
    'discardClusterData',
    /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/,
    'the Galera cluster UUID that the member reports',
  ],
  [
    'adopt',
    /^[A-Za-z]+\/[^/=,]+=[^/=,]+(,[A-Za-z]+\/[^/=,]+=[^/=,]+)*$/,
    '<Kind>/<name>=<uid>, or run kubectl openstack adopt',
  ],
];

/** What a rotation may be asked of: `db-password`, `fernet-keys`. */
export function rotatesOf({ children }: Pick<Kind, 'children'>): string[] {
  return [...new Set(children.flatMap(({ rotates = [] }) => rotates))];
}

/** Of each annotation of ours that nobody can read: that it does nothing, and what to write instead. */
export function misread(kind: Pick<Kind, 'children' | 'type'>, { metadata }: KubeObject): Note[] {
  const { children, type } = kind;
  const { annotations = {} } = metadata;
  const rotation = unknownRotation(kind, annotations[Annotation.rotate]);
  if (rotation !== undefined) return [{ type: 'Warning', reason: 'UnknownRotation', message: rotation }];
  if (annotations[Annotation.retry] !== undefined && children.every(({ verb }) => verb !== 'run')) {
    const message = `The annotation ${Annotation.retry} is ignored because ${type.kind} resources have no Jobs. Annotate the custom resource whose Job failed, such as a Keystone or Nova resource`;
    return [{ type: 'Warning', reason: 'InvalidAnnotation', message }];
  }
  return forms.flatMap(([name, form, write]): Note[] => {
    const value = annotations[Annotation[name]]?.slice(0, 1024);
    if (value === undefined || form.test(value)) return [];
    const message = `The annotation ${Annotation[name]} is ignored because its value '${value.slice(0, 60)}' is invalid. Set it to ${write}`;
    return [{ type: 'Warning', reason: 'InvalidAnnotation', message }];
  });
}

function unknownRotation(kind: Pick<Kind, 'children' | 'type'>, asked: string | undefined): string | undefined {
  // Every look asks, and hardly any resource has one.
  if (asked === undefined) return undefined;
  const known = rotatesOf(kind);
  if (known.includes(asked.split('=')[0] ?? '') && !isSeveral(asked)) return undefined;
  const what = isSeveral(asked)
    ? `'${asked}' requests more than one rotation`
    : `'${asked}' does not name a credential of this custom resource`;
  const can =
    known.length === 0
      ? `${kind.type.kind} resources have no credentials to rotate. Annotate the custom resource that owns the password`
      : `Set it to one of ${known.map((name) => `${name}=<new value>`).join(', ')}`;
  return `The annotation ${Annotation.rotate} is ignored because ${what}. ${can}`;
}
