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
    'the uid that the status names, then =restored or =empty',
  ],
  ['discardClusterData', /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/, 'the cluster UUID that the member reports'],
  [
    'adopt',
    /^[A-Za-z]+\/[^/=,]+=[^/=,]+(,[A-Za-z]+\/[^/=,]+=[^/=,]+)*$/,
    'Kind/name=<its uid>, as kubectl openstack adopt does',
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
    const message = `the annotation ${Annotation.retry} does nothing on a ${type.kind}, which has no Jobs: write it on the service that failed`;
    return [{ type: 'Warning', reason: 'InvalidAnnotation', message }];
  }
  return forms.flatMap(([name, form, write]): Note[] => {
    const value = annotations[Annotation[name]]?.slice(0, 1024);
    if (value === undefined || form.test(value)) return [];
    const message = `the annotation ${Annotation[name]} says '${value.slice(0, 60)}', which does nothing: write ${write}`;
    return [{ type: 'Warning', reason: 'InvalidAnnotation', message }];
  });
}

function unknownRotation(kind: Pick<Kind, 'children' | 'type'>, asked: string | undefined): string | undefined {
  // Every look asks, and hardly any resource has one.
  if (asked === undefined) return undefined;
  const known = rotatesOf(kind);
  if (known.includes(asked.split('=')[0] ?? '') && !isSeveral(asked)) return undefined;
  const what = isSeveral(asked) ? `'${asked}' asks for several at once` : `nothing is called '${asked}'`;
  const can =
    known.length === 0
      ? `a ${kind.type.kind} has nothing to rotate itself: write it on the resource that has the password`
      : `write one of ${known.map((name) => `${name}=<anything new>`).join(', ')}`;
  return `the annotation ${Annotation.rotate} does nothing, for ${what}: ${can}`;
}
