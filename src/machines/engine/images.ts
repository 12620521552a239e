import type { StoredResource } from './status/stored-status.ts';
import { isSameImage } from '../../kube/difference.ts';
import type { KubeObject, WithPodTemplate } from '../../kube/object.ts';
import {
  expandInstances,
  type ManagedResource,
  type ResourceObservation,
  type ActionGate,
  type Wait,
  type PendingAction,
} from './managed-resource.ts';
import type { KindDefinition } from './kind.ts';
import { getLiveObject, type RenderContext } from './render-context.ts';
import type { OperatorConfig } from './operator-definition.ts';
import { applyGates, observeResource, targetOf } from './gate.ts';
import { getControllerRef } from './ownership.ts';

/**
 * Observes a managed object behind its own gates, and blocks its creation or update if it uses an image outside the allow list.
 *
 * An image that has already been deployed successfully stays allowed, for Jobs too. This exception does not cover
 * privileged workloads: their existing Pods keep running, but the workload is not updated.
 */
export function observeWithImagePolicy(
  kind: KindDefinition,
  scope: RenderContext<unknown>,
  managed: ManagedResource<unknown>,
): ResourceObservation {
  const observation = observeResource(scope, managed);
  if (observation.action === undefined) return observation;
  const gate: ActionGate<unknown> = { name: 'allowed-images', until: (pending) => findRejectedImage(kind, pending) };
  return applyGates([gate], targetOf(scope, managed), observation);
}

function findRejectedImage(kind: KindDefinition, { scope, managed, action }: PendingAction<unknown>): Wait | undefined {
  if (action.verb !== 'create' && action.verb !== 'apply') return undefined;
  const image = podTemplateImages(action.object).find(
    (each) =>
      kind.operator.explainRejectedImage?.(each) !== undefined ||
      (!isImageAllowed(each, scope.settings) &&
        (managed.isPrivileged === true || !wasImageDeployed(kind, scope, each))),
  );
  if (image === undefined) return undefined;
  const name = managed.name(scope);
  const live = scope.lookup.get(managed.type, { namespace: scope.namespace, name });
  const objectName = `${managed.type.kind}/${name}`;
  const createdOrUpdated = live === undefined ? 'created' : 'updated';
  const imageField = describeImageField(kind, scope, image);
  const hasField = 'image' in kind.declaration.spec.shape;
  const cause =
    kind.operator.explainRejectedImage?.(image) ??
    `its image ${image} is not in the operator's list of allowed images (--allowed-images: ${listAllowedImages(scope.settings)}). ` +
      `${hasField ? `Set ${imageField} to an allowed image, or add` : 'Add'} the image to the operator's --allowed-images flag`;
  const involvedObject = { kind: managed.type.kind, name };
  return {
    health: 'blocked',
    impact: { refusesSpec: true },
    reason: 'ImageNotAllowed',
    message: `${objectName} cannot be ${createdOrUpdated}: ${cause}`,
    involvedObject,
    stalled: true,
  };
}

/**
 * Returns a status message if a workload runs an image outside the allow list. The operator tolerates such an image if
 * it was deployed earlier.
 */
export function describeToleratedImage(kind: KindDefinition, scope: RenderContext<unknown>): string | undefined {
  for (const managed of expandInstances(kind.managedResources, scope)) {
    if (!workloadKinds.includes(managed.type.kind)) continue;
    const live = getLiveObject(scope, managed);
    const image = podTemplateImages(live).find(
      (each) => !isImageAllowed(each, scope.settings) && wasImageDeployed(kind, scope, each),
    );
    if (image === undefined) continue;
    const imageNotAllowedMessage = `${managed.type.kind}/${managed.name(scope)} uses the image ${image}, which is not in the operator's list of allowed images (--allowed-images: ${listAllowedImages(scope.settings)})`;
    return managed.isPrivileged === true
      ? `${imageNotAllowedMessage}. The existing Pods keep running. These Pods are privileged, so the operator has stopped updating or recreating their workload. Switch to an allowed image, or add this image to --allowed-images`
      : `${imageNotAllowedMessage}. The operator continues to use this image because it is already deployed. This exception ends when you switch to another image. To allow the image permanently, add it to --allowed-images`;
  }
  return undefined;
}

const workloadKinds: readonly string[] = ['Deployment', 'StatefulSet', 'DaemonSet'];

function listAllowedImages({ imagePrefix, allowedImages }: OperatorConfig): string {
  return [...new Set([imagePrefix, ...allowedImages])].join(', ');
}

/**
 * Returns true if the custom resource or one of its dependencies has completed a rollout with the image. Dependencies
 * count because a Job can use a dependency's image.
 */
function wasImageDeployed(kind: KindDefinition, scope: RenderContext<unknown>, image: string): boolean {
  return [scope.cr, ...dependencyObjects(kind, scope)].some((object) => scope.deployedImages(object).includes(image));
}

/**
 * Returns error message text that tells the user where to change the image. If the image is set on a child
 * resource, the text names its parent.
 */
function describeImageField(kind: KindDefinition, scope: RenderContext<unknown>, image: string): string {
  const other = dependencyObjects(kind, scope).find((object) => object.spec?.image === image);
  const isSetInOwnSpec = scope.cr.spec.image === image;
  const source = other === undefined || isSetInOwnSpec ? scope.cr : other;
  const controller = getControllerRef(source);
  const objectName = `${source.kind}/${source.metadata.name}`;
  return controller === undefined
    ? `spec.image of ${objectName}`
    : `the image of ${objectName} in ${controller.kind}/${controller.name}`;
}

function dependencyObjects(kind: KindDefinition, scope: RenderContext<unknown>): readonly StoredResource[] {
  const dependencyNames = Object.keys(kind.plan.dependencies ?? {}).filter((name) => scope.hasDependency(name));
  return dependencyNames.flatMap((name) => scope.dependency(name).object ?? []);
}

/**
 * Returns advice for when an admission policy has redirected an image to a mirror. The advice explains how to configure
 * the mirror directly. Returns an empty string if the desired and live images match.
 */
export function imageRewriteHint(
  { settings }: Pick<RenderContext<unknown>, 'settings'>,
  desired: KubeObject,
  live: KubeObject,
): string {
  const liveImages = podTemplateImages(live);
  const [image, rewrittenImage] = podTemplateImages(desired)
    .map((each, index) => [each, liveImages[index] ?? each] as const)
    .find(([each, rewritten]) => !isSameImage(each, rewritten)) ?? ['', ''];
  if (image === '') return '';
  const rest = image.slice(settings.imagePrefix.length);
  const prefixEnd = image.startsWith(`${settings.imagePrefix}/`) ? rewrittenImage.indexOf(rest) : -1;
  const mirrorPrefix = rewrittenImage.slice(0, prefixEnd);
  return prefixEnd > 0
    ? `If an admission policy rewrites image names to point to a registry mirror, start the operator with --image-prefix ${mirrorPrefix} so that the operator uses the mirror directly`
    : `If an admission policy or another controller is meant to replace the container image, set spec.image of the custom resource to ${rewrittenImage}`;
}

/** Returns the images of all containers and init containers in an object's Pod template. */
export function podTemplateImages(object: WithPodTemplate | undefined): readonly string[] {
  const { initContainers = [], containers = [] } = object?.spec?.template?.spec ?? {};
  return [...initContainers, ...containers].flatMap(({ image }) => image ?? []);
}

/**
 * The maximum length of an image name, including registry host, port, path, tag and digest. No registry accepts a
 * longer name.
 */
const maxImageLength = 512;

/** Returns true if the image is under the operator's image prefix or under an entry of `--allowed-images`. */
export function isImageAllowed(image: string, { imagePrefix, allowedImages }: OperatorConfig): boolean {
  if (image.length > maxImageLength) return false;
  const name = normalizeImageName(image);
  const defaultPrefix = normalizeImageName(`${imagePrefix}/x`).slice(0, -'/x'.length);
  return [defaultPrefix, ...allowedImages].some((prefix) => {
    // After the prefix, the name must end or continue with `/`, `@` or a tag. A colon with a path after it starts a
    // port number, which means a different registry.
    return name.startsWith(prefix) && /^($|\/|@|:[^/]*$)/.test(name.slice(prefix.length));
  });
}

/**
 * Expands a short name as container runtimes do: `nginx` → `docker.io/library/nginx`, `example/app` →
 * `docker.io/example/app`.
 */
function normalizeImageName(image: string): string {
  const [, official] = /^(?:index\.)?docker\.io\/([^/]+)$/.exec(image) ?? [];
  if (official !== undefined) return `docker.io/library/${official}`;
  if (image.startsWith('index.docker.io/')) return image.slice('index.'.length);
  const first = image.slice(0, Math.max(0, image.indexOf('/')));
  if (first === 'localhost' || /[.:A-Z]/.test(first)) return image;
  return image.includes('/') ? `docker.io/${image}` : `docker.io/library/${image}`;
}
