import type { KubeObject } from '../../kube/object.ts';
import { Annotation } from './annotations.ts';
import type { EventSpec } from './managed-resource.ts';
import type { KindDefinition } from './kind.ts';
import { hasMultipleRotationTargets } from './render-context.ts';

/** The required format of each user-set annotation, and the advice that is shown for an invalid value. */
const annotationFormats: readonly (readonly [name: keyof typeof Annotation, pattern: RegExp, advice: string])[] = [
  [
    'paused',
    /^(true|false)$/,
    `Set ${Annotation.paused} to "true" to pause reconciliation, or to "false" to resume it`,
  ],
  [
    'acceptData',
    /^[^=:]{1,64}=(restored|empty)(:\S{1,32})?$/,
    `Set ${Annotation.acceptData} to "<volume ID>=restored" if you restored the data of the replaced volume. To continue without that data, use "<volume ID>=empty". Copy the volume ID from the status condition whose reason is DataReplaced or VolumeReplaced`,
  ],
  [
    'acceptStorageChange',
    /^[1-9][0-9]*$/,
    `Set ${Annotation.acceptStorageChange} to the number in the status condition whose reason is StorageChangeUnconfirmed`,
  ],
  [
    'discardClusterData',
    /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/,
    `Set ${Annotation.discardClusterData} to the UUID of the Galera cluster whose data you want to discard. The MariaDB Pod that holds this data reports the UUID`,
  ],
  [
    'adopt',
    /^[A-Za-z]+\/[^/=,]+=[^/=,]+(,[A-Za-z]+\/[^/=,]+=[^/=,]+)*$/,
    `Run kubectl openstack adopt, or set ${Annotation.adopt} to <Kind>/<name>=<uid> of the existing object that you want the operator to manage`,
  ],
];

/** Returns the valid targets of the `rotate` annotation for a kind, such as `db-password` and `fernet-keys`. */
export function listRotationTargets({ managedResources }: Pick<KindDefinition, 'managedResources'>): string[] {
  return [...new Set(managedResources.flatMap(({ rotationTargets = [] }) => rotationTargets))];
}

/** Returns warning Events for annotations that are ignored because they are invalid. Each message includes the fix. */
export function invalidAnnotationEvents(
  kind: Pick<KindDefinition, 'managedResources' | 'type'>,
  { metadata }: KubeObject,
): EventSpec[] {
  const { managedResources, type } = kind;
  const { annotations = {} } = metadata;
  const rotationError = validateRotationRequest(kind, annotations[Annotation.rotate]);
  if (rotationError !== undefined) return [{ type: 'Warning', reason: 'UnknownRotation', message: rotationError }];
  if (annotations[Annotation.retry] !== undefined && managedResources.every(({ verb }) => verb !== 'run')) {
    const message = `The annotation ${Annotation.retry} is ignored because ${type.kind} resources have no Jobs. Annotate the custom resource whose Job failed, such as a Keystone or Nova resource`;
    return [{ type: 'Warning', reason: 'InvalidAnnotation', message }];
  }
  return annotationFormats.flatMap(([name, pattern, advice]): EventSpec[] => {
    const value = annotations[Annotation[name]]?.slice(0, 1024);
    if (value === undefined || pattern.test(value)) return [];
    const shownValue = value.slice(0, 60);
    const message = `The annotation ${Annotation[name]} is ignored because its value '${shownValue}' is invalid. ${advice}`;
    return [{ type: 'Warning', reason: 'InvalidAnnotation', message }];
  });
}

function validateRotationRequest(
  kind: Pick<KindDefinition, 'managedResources' | 'type'>,
  request: string | undefined,
): string | undefined {
  // Return early if there is no `rotate` annotation, which is the common case. This avoids listing the rotation targets
  // in every reconcile.
  if (request === undefined) return undefined;
  const targets = listRotationTargets(kind);
  if (targets.includes(request.split('=')[0] ?? '') && !hasMultipleRotationTargets(request)) return undefined;
  const problem = hasMultipleRotationTargets(request)
    ? `the value '${request}' names several credentials, and you can rotate only one at a time`
    : `the value '${request}' does not name a credential that the operator can rotate for this custom resource`;
  const validValues = targets.map((name) => `${name}=<request ID>`).join(', ');
  const advice =
    targets.length === 0
      ? `${kind.type.kind} resources have no credentials to rotate. Annotate the custom resource whose credential you want to rotate, such as a Keystone or Nova resource`
      : `Set ${Annotation.rotate} to one of ${validValues}. After the '=', put any text that you have not used before, such as the current date. This text only identifies the request and is not the new credential`;
  return `The annotation ${Annotation.rotate} is ignored because ${problem}. ${advice}`;
}
