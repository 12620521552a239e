import { isSameImage } from '../../kube/difference.ts';
import type { KubeObject } from '../../kube/object.ts';
import { membersOf, type Child, type Finding } from './child.ts';
import type { Kind } from './kind.ts';
import type { Scope, Settings } from './scope.ts';

/**
 * What a child finds, without beginning or changing anything by an image that the installer does not allow. What the
 * record knows to have run before goes on, with its Jobs; of what has root on nodes only the Pods that are there do.
 */
export function lookAt(kind: Kind, scope: Scope<unknown>, child: Child<unknown>): Finding {
  const finding = child.look(scope);
  const { due, ...rest } = finding;
  if (due?.verb !== 'create' && due?.verb !== 'apply') return finding;
  const image = imagesOf(due.object).find(
    (each) => !isAllowed(each, scope.settings) && (child.isPrivileged === true || !hasRun(kind, scope, each)),
  );
  if (image === undefined) return finding;
  const name = child.nameIn(scope);
  const live = scope.lookup.get(child.type, { namespace: scope.namespace, name });
  const at = `${child.type.kind}/${name}`;
  const message =
    `${at} ${live === undefined ? 'cannot be created' : 'cannot be updated'}: its image ${image} is ${notAllowed(scope.settings)}. ` +
    `Set ${chosenBy(kind, scope, image)} to an allowed image, or add the image to --allowed-images`;
  const by = { kind: child.type.kind, name };
  return { ...rest, is: 'blocked', reason: 'ImageNotAllowed', message, by, stalled: true };
}

/** What runs by an image that is not allowed, because it did so before: a sentence for the status. */
export function toleratedIn(kind: Kind, scope: Scope<unknown>): string | undefined {
  for (const child of membersOf(kind.children, scope)) {
    if (!workloads.includes(child.type.kind)) continue;
    const live = scope.lookup.get(child.type, { namespace: scope.namespace, name: child.nameIn(scope) });
    const image = imagesOf(live).find((each) => !isAllowed(each, scope.settings) && hasRun(kind, scope, each));
    if (image === undefined) continue;
    const what = `${child.type.kind}/${child.nameIn(scope)} uses the image ${image}, which is ${notAllowed(scope.settings)}`;
    return child.isPrivileged === true
      ? `${what}. Its Pods keep running, but the operator does not update or recreate this privileged workload`
      : `${what}. The operator keeps running this image only because the image was already deployed. If you deploy a different image, the operator rejects a rollback to this one unless you add it to --allowed-images`;
  }
  return undefined;
}

const workloads: readonly string[] = ['Deployment', 'StatefulSet', 'DaemonSet'];

function notAllowed({ imagePrefix, allowedImages }: Settings): string {
  const list = [...new Set([imagePrefix, ...allowedImages])].join(', ');
  return `not in the operator's list of allowed images (--allowed-images: ${list})`;
}

/** Whether this resource, or one that it uses and whose image its Jobs run by, was once complete with the image. */
function hasRun(kind: Kind, scope: Scope<unknown>, image: string): boolean {
  return [scope.cr, ...usedBy(kind, scope)].some((object) => scope.ran(object).includes(image));
}

/** The field in which the image is to be changed: that of the control plane, where one has made the resource. */
function chosenBy(kind: Kind, scope: Scope<unknown>, image: string): string {
  const other = usedBy(kind, scope).find(
    (object) => (object['spec'] as { image?: string } | undefined)?.image === image,
  );
  const isOwn = (scope.cr.spec as { image?: string }).image === image;
  const chosen = other === undefined || isOwn ? scope.cr : other;
  const maker = chosen.metadata.ownerReferences?.find(({ controller }) => controller === true);
  const at = `${chosen.kind}/${chosen.metadata.name}`;
  return maker === undefined ? `spec.image of ${at}` : `the image of ${at} in ${maker.kind}/${maker.name}`;
}

function usedBy(kind: Kind, scope: Scope<unknown>): readonly KubeObject[] {
  const uses = Object.keys(kind.plan.uses ?? {}).filter((use) => scope.uses(use));
  return uses.flatMap((use) => scope.peer(use).object ?? []);
}

/** Where to say an image so that a policy which takes all images from a mirror has nothing to change; '' where it is no image. */
export function mirrorHint(
  { settings }: Pick<Scope<unknown>, 'settings'>,
  wanted: KubeObject,
  live: KubeObject,
): string {
  const found = imagesOf(live);
  const [image, other] = imagesOf(wanted)
    .map((each, index) => [each, found[index] ?? each] as const)
    .find(([each, instead]) => !isSameImage(each, instead)) ?? ['', ''];
  if (image === '') return '';
  const rest = image.slice(settings.imagePrefix.length);
  const at = image.startsWith(`${settings.imagePrefix}/`) ? other.indexOf(rest) : -1;
  return at > 0
    ? `. To pull all images from that registry, start the operator with --image-prefix ${other.slice(0, at)}`
    : `. To use the rewritten image, set spec.image to ${other}`;
}

/** The images of the Pods that an object makes. */
export function imagesOf(object: KubeObject | undefined): readonly string[] {
  const { template } = (object?.['spec'] ?? {}) as { template?: { spec?: PodImages } };
  const { initContainers = [], containers = [] } = template?.spec ?? {};
  return [...initContainers, ...containers].flatMap(({ image }) => image ?? []);
}

interface PodImages {
  initContainers?: { image?: string }[];
  containers?: { image?: string }[];
}

/** A host with its port, a path, a tag and a digest: no registry has a longer name. */
const longestImage = 512;

/** Whether the person who installed the operator lets it run: what comes from where images come from, and what is listed. */
export function isAllowed(image: string, { imagePrefix, allowedImages }: Settings): boolean {
  if (image.length > longestImage) return false;
  const name = withRegistry(image);
  const own = withRegistry(`${imagePrefix}/x`).slice(0, -'/x'.length);
  return [own, ...allowedImages].some((prefix) => {
    // At a boundary: a path, a digest, or a tag. A colon before a path is the port of another registry.
    return name.startsWith(prefix) && /^($|\/|@|:[^/]*$)/.test(name.slice(prefix.length));
  });
}

/** `nginx` → `docker.io/library/nginx`, `kolla/keystone` → `docker.io/kolla/keystone`, as container runtimes read them. */
function withRegistry(image: string): string {
  const [, official] = /^(?:index\.)?docker\.io\/([^/]+)$/.exec(image) ?? [];
  if (official !== undefined) return `docker.io/library/${official}`;
  if (image.startsWith('index.docker.io/')) return image.slice('index.'.length);
  const first = image.slice(0, Math.max(0, image.indexOf('/')));
  if (first === 'localhost' || /[.:A-Z]/.test(first)) return image;
  return image.includes('/') ? `docker.io/${image}` : `docker.io/library/${image}`;
}
