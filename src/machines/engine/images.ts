import { isSameImage } from '../../kube/difference.ts';
import type { KubeObject } from '../../kube/object.ts';
import { expandInstances, type ManagedResource, type Observation } from './child.ts';
import type { KindDefinition } from './kind.ts';
import type { RenderContext, OperatorConfig } from './scope.ts';

/**
 * What a child finds, without beginning or changing anything by an image that the installer does not allow. What the
 * record knows to have run before goes on, with its Jobs; of what has root on nodes only the Pods that are there do.
 */
export function observeWithImagePolicy(
  kind: KindDefinition,
  scope: RenderContext<unknown>,
  managed: ManagedResource<unknown>,
): Observation {
  const observation = managed.observe(scope);
  const { action, ...rest } = observation;
  if (action?.verb !== 'create' && action?.verb !== 'apply') return observation;
  const image = podTemplateImages(action.object).find(
    (each) =>
      !isImageAllowed(each, scope.settings) && (managed.isPrivileged === true || !wasImageDeployed(kind, scope, each)),
  );
  if (image === undefined) return observation;
  const name = managed.name(scope);
  const live = scope.lookup.get(managed.type, { namespace: scope.namespace, name });
  const objectName = `${managed.type.kind}/${name}`;
  const message =
    `${objectName} ${live === undefined ? 'cannot be created' : 'cannot be updated'}: its image ${image} is ${notAllowedText(scope.settings)}. ` +
    `Set ${describeImageField(kind, scope, image)} to an allowed image, or add the image to --allowed-images`;
  const involvedObject = { kind: managed.type.kind, name };
  return { ...rest, health: 'blocked', reason: 'ImageNotAllowed', message, involvedObject, stalled: true };
}

/** What runs by an image that is not allowed, because it did so before: a sentence for the status. */
export function describeToleratedImage(kind: KindDefinition, scope: RenderContext<unknown>): string | undefined {
  for (const managed of expandInstances(kind.managedResources, scope)) {
    if (!workloadKinds.includes(managed.type.kind)) continue;
    const live = scope.lookup.get(managed.type, { namespace: scope.namespace, name: managed.name(scope) });
    const image = podTemplateImages(live).find(
      (each) => !isImageAllowed(each, scope.settings) && wasImageDeployed(kind, scope, each),
    );
    if (image === undefined) continue;
    const summary = `${managed.type.kind}/${managed.name(scope)} uses the image ${image}, which is ${notAllowedText(scope.settings)}`;
    return managed.isPrivileged === true
      ? `${summary}. Its Pods keep running, but the operator does not update or recreate this privileged workload`
      : `${summary}. The operator keeps running this image only because the image was already deployed. If you deploy a different image, the operator rejects a rollback to this one unless you add it to --allowed-images`;
  }
  return undefined;
}

const workloadKinds: readonly string[] = ['Deployment', 'StatefulSet', 'DaemonSet'];

function notAllowedText({ imagePrefix, allowedImages }: OperatorConfig): string {
  const list = [...new Set([imagePrefix, ...allowedImages])].join(', ');
  return `not in the operator's list of allowed images (--allowed-images: ${list})`;
}

/** Whether this resource, or one that it uses and whose image its Jobs run by, was once complete with the image. */
function wasImageDeployed(kind: KindDefinition, scope: RenderContext<unknown>, image: string): boolean {
  return [scope.cr, ...dependencyObjects(kind, scope)].some((object) => scope.deployedImages(object).includes(image));
}

/** The field in which the image is to be changed: that of the control plane, where one has made the resource. */
function describeImageField(kind: KindDefinition, scope: RenderContext<unknown>, image: string): string {
  const other = dependencyObjects(kind, scope).find(
    (object) => (object['spec'] as { image?: string } | undefined)?.image === image,
  );
  const isSetInOwnSpec = (scope.cr.spec as { image?: string }).image === image;
  const source = other === undefined || isSetInOwnSpec ? scope.cr : other;
  const controller = source.metadata.ownerReferences?.find(({ controller: isController }) => isController === true);
  const objectName = `${source.kind}/${source.metadata.name}`;
  return controller === undefined
    ? `spec.image of ${objectName}`
    : `the image of ${objectName} in ${controller.kind}/${controller.name}`;
}

function dependencyObjects(kind: KindDefinition, scope: RenderContext<unknown>): readonly KubeObject[] {
  const dependencyNames = Object.keys(kind.plan.dependencies ?? {}).filter((name) => scope.hasDependency(name));
  return dependencyNames.flatMap((name) => scope.dependency(name).object ?? []);
}

/** Where to say an image so that a policy which takes all images from a mirror has nothing to change; '' where it is no image. */
export function imageRewriteHint(
  { settings }: Pick<RenderContext<unknown>, 'settings'>,
  desired: KubeObject,
  live: KubeObject,
): string {
  const liveImages = podTemplateImages(live);
  const [image, other] = podTemplateImages(desired)
    .map((each, index) => [each, liveImages[index] ?? each] as const)
    .find(([each, rewritten]) => !isSameImage(each, rewritten)) ?? ['', ''];
  if (image === '') return '';
  const rest = image.slice(settings.imagePrefix.length);
  const prefixEnd = image.startsWith(`${settings.imagePrefix}/`) ? other.indexOf(rest) : -1;
  return prefixEnd > 0
    ? `. To pull all images from that registry, start the operator with --image-prefix ${other.slice(0, prefixEnd)}`
    : `. To use the rewritten image, set spec.image to ${other}`;
}

/** The images of the Pods that an object makes. */
export function podTemplateImages(object: KubeObject | undefined): readonly string[] {
  const { template } = (object?.['spec'] ?? {}) as { template?: { spec?: PodImages } };
  const { initContainers = [], containers = [] } = template?.spec ?? {};
  return [...initContainers, ...containers].flatMap(({ image }) => image ?? []);
}

interface PodImages {
  initContainers?: { image?: string }[];
  containers?: { image?: string }[];
}

/** A host with its port, a path, a tag and a digest: no registry has a longer name. */
const maxImageLength = 512;

/** Whether the person who installed the operator lets it run: what comes from where images come from, and what is listed. */
export function isImageAllowed(image: string, { imagePrefix, allowedImages }: OperatorConfig): boolean {
  if (image.length > maxImageLength) return false;
  const name = normalizeImageName(image);
  const defaultPrefix = normalizeImageName(`${imagePrefix}/x`).slice(0, -'/x'.length);
  return [defaultPrefix, ...allowedImages].some((prefix) => {
    // At a boundary: a path, a digest, or a tag. A colon before a path is the port of another registry.
    return name.startsWith(prefix) && /^($|\/|@|:[^/]*$)/.test(name.slice(prefix.length));
  });
}

/** `nginx` → `docker.io/library/nginx`, `kolla/keystone` → `docker.io/kolla/keystone`, as container runtimes read them. */
function normalizeImageName(image: string): string {
  const [, official] = /^(?:index\.)?docker\.io\/([^/]+)$/.exec(image) ?? [];
  if (official !== undefined) return `docker.io/library/${official}`;
  if (image.startsWith('index.docker.io/')) return image.slice('index.'.length);
  const first = image.slice(0, Math.max(0, image.indexOf('/')));
  if (first === 'localhost' || /[.:A-Z]/.test(first)) return image;
  return image.includes('/') ? `docker.io/${image}` : `docker.io/library/${image}`;
}
