import type { KubeObject } from '../../kube/object.ts';
import type { EventSpec } from './managed-resource.ts';
import type { KindDefinition } from './kind.ts';
import { hasMultipleRotationTargets } from './render-context.ts';
import type { AnnotationFormat, OperatorDefinition } from './operator-definition.ts';
import { dataAcceptancePattern, pauseRequestPattern } from './annotations.ts';

/** The values of the `skip-checks` annotation. */
export const skippableChecks = ['scheduling', 'admission', 'image', 'config', 'order', 'canary', 'upgrade'] as const;

/** Returns the formats of all annotations that users set. */
const listAnnotationFormats = ({
  annotations,
  plugin,
  annotationFormats: additional = [],
}: OperatorDefinition): readonly AnnotationFormat[] => [
  [
    annotations.paused,
    new RegExp(`^false$|${pauseRequestPattern.source}`),
    `Set ${annotations.paused} to "true" to pause reconciliation, or to "false" to resume it`,
  ],
  [
    annotations.acceptData,
    dataAcceptancePattern,
    `Set ${annotations.acceptData} to "<volume ID>=restored" if you restored the data of the replaced volume. If you moved the current data, use "<volume ID>=moved". To continue without that data, use "<volume ID>=empty". Copy the volume ID from the status condition whose reason is DataReplaced or VolumeReplaced`,
  ],
  [
    annotations.skipChecks,
    new RegExp(`^(${skippableChecks.join('|')})(,(${skippableChecks.join('|')}))*$`),
    `Set ${annotations.skipChecks} to one of ${skippableChecks.join(', ')}, or to a list such as "scheduling,image"`,
  ],
  [
    annotations.approveChange,
    /^\d+-[0-9a-f]{8}$/,
    `Set ${annotations.approveChange} to the value in the plan of the change, or in the status condition whose reason is ChangeHeld`,
  ],
  ...additional,
  [
    annotations.adopt,
    /^[A-Za-z]+\/[^/=,]+=[^/=,]+(,[A-Za-z]+\/[^/=,]+=[^/=,]+)*$/,
    `${plugin === undefined ? 'Set' : `Run ${plugin} adopt, or set`} ${annotations.adopt} to <Kind>/<name>=<uid> of the existing object that you want the operator to manage`,
  ],
];

type AnnotatedKind = Pick<KindDefinition, 'managedResources' | 'type' | 'operator'>;

/** Returns the valid targets of the `rotate` annotation for a kind, such as `db-password`. */
export function listRotationTargets({ managedResources }: Pick<KindDefinition, 'managedResources'>): string[] {
  return [...new Set(managedResources.flatMap(({ rotationTargets = [] }) => rotationTargets))];
}

/** Returns warning Events for annotations that are ignored because they are invalid. Each message includes the fix. */
export function invalidAnnotationEvents(kind: AnnotatedKind, { metadata }: KubeObject): EventSpec[] {
  const { managedResources, type } = kind;
  const { annotations = {} } = metadata;
  const rotationError = validateRotationRequest(kind, annotations[kind.operator.annotations.rotate]);
  if (rotationError !== undefined) return [{ type: 'Warning', reason: 'UnknownRotation', message: rotationError }];
  if (
    annotations[kind.operator.annotations.retry] !== undefined &&
    managedResources.every(({ verb }) => verb !== 'run')
  ) {
    const message = `The annotation ${kind.operator.annotations.retry} is ignored because ${type.kind} resources have no Jobs. Annotate the custom resource whose Job failed`;
    return [{ type: 'Warning', reason: 'InvalidAnnotation', message }];
  }
  return listAnnotationFormats(kind.operator).flatMap(([key, pattern, advice]): EventSpec[] => {
    const value = annotations[key]?.slice(0, 1024);
    if (value === undefined || pattern.test(value)) return [];
    const shownValue = value.slice(0, 60);
    const message = `The annotation ${key} is ignored because its value '${shownValue}' is invalid. ${advice}`;
    return [{ type: 'Warning', reason: 'InvalidAnnotation', message }];
  });
}

function validateRotationRequest(kind: AnnotatedKind, request: string | undefined): string | undefined {
  if (request === undefined) return undefined;
  const targets = listRotationTargets(kind);
  if (targets.includes(request.split('=')[0] ?? '') && !hasMultipleRotationTargets(request)) return undefined;
  const problem = hasMultipleRotationTargets(request)
    ? `the value '${request}' names several credentials, and you can rotate only one at a time`
    : `the value '${request}' does not name a credential that the operator can rotate for this custom resource`;
  const validValues = targets.map((name) => `${name}=<request ID>`).join(', ');
  const advice =
    targets.length === 0
      ? `${kind.type.kind} resources have no credentials to rotate. Annotate the custom resource whose credential you want to rotate`
      : `Set ${kind.operator.annotations.rotate} to one of ${validValues}. After the '=', put any text that you have not used before, such as the current date. This text only identifies the request and is not the new credential`;
  return `The annotation ${kind.operator.annotations.rotate} is ignored because ${problem}. ${advice}`;
}
