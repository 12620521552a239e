/** Checks that the images of a cloud match the CPU architecture of their nodes. */
import type { KubeClient } from '../../../../kube/client.ts';
import { ignoreApiError } from '../../../../kube/errors.ts';
import { architectureLabel, findMisfit, type Node, type PodPlacement } from '../../../../kube/node-fit.ts';
import { asWorkload, Builtin, type KubeObject } from '../../../../kube/object.ts';
import { Label } from '../../../../machines/engine/annotations.ts';
import { findNamespaceArchitecture } from '../../../../machines/engine/architecture.ts';
import type { OperatorConfig } from '../../../../machines/engine/operator-definition.ts';
import { openStackOperator } from '../../../../machines/openstack/operator.ts';
import { architectureOfImage, isPublishedImage } from '../../../../machines/openstack/pods/image-tags.ts';
import { failed, formatNames, orPassed, warning, type Finding } from './result.ts';

const architectureOf = ({ metadata }: Node): string | undefined => metadata.labels?.[architectureLabel];
const describeNodes = (nodes: readonly Node[]): string =>
  formatNames(nodes.map((node) => `${node.metadata.name} (${architectureOf(node)})`));

/** Returns the settings with the architecture that the operator uses in a namespace, which may already have a cloud. */
export async function withNamespaceArchitecture(
  client: KubeClient,
  namespace: string,
  settings: OperatorConfig,
): Promise<OperatorConfig> {
  const options = { namespace, labelSelector: `${Label.managedBy}=${openStackOperator.name}`, limit: 1 };
  const lists = await Promise.all(
    [Builtin.StatefulSet, Builtin.Deployment].map((type) =>
      ignoreApiError(client.list<KubeObject>(type, options), 'Forbidden'),
    ),
  );
  const workloads = lists.flatMap((list) => list?.items ?? []);
  return { ...settings, architecture: findNamespaceArchitecture(openStackOperator, settings, workloads) };
}

/** Reports nothing if all nodes and all images are x86-64. */
export async function checkArchitecture(
  client: KubeClient,
  objects: readonly KubeObject[],
): Promise<readonly Finding[]> {
  const workloads = objects.flatMap((object) => {
    const pod = asWorkload(object)?.spec?.template.spec;
    const images = pod?.containers.map(({ image = '' }) => image) ?? [];
    const [architecture = pod?.nodeSelector?.[architectureLabel]] = images.flatMap(
      (image) => architectureOfImage(image) ?? [],
    );
    return pod && architecture ? [{ kind: object.kind, pod, images, architecture }] : [];
  });
  if (workloads.length === 0) return [];
  const nodes = (await client.list(Builtin.Node)).items.filter((node) => architectureOf(node) !== undefined);
  const used = new Set(workloads.map(({ architecture }) => architecture));
  if ([...used, ...nodes.map(architectureOf)].every((name) => name === 'amd64')) return [];
  const findings = [
    ...workloads.flatMap(({ kind, pod, architecture }) => checkNodes(kind, pod, architecture, nodes) ?? []),
    ...checkPublished(workloads.flatMap(({ images }) => images)),
  ];
  return orPassed(
    [...new Map(findings.map((finding) => [finding.message, finding])).values()],
    `The Pods run only on nodes with the architecture of their images: ${[...used].join(', ')}.`,
  );
}

function checkNodes(kind: string, pod: PodPlacement, architecture: string, nodes: readonly Node[]) {
  const { [architectureLabel]: selected = architecture, ...nodeSelector } = pod.nodeSelector ?? {};
  const remedy = (other: string | undefined): string =>
    `To use those nodes, add ${architectureLabel}: ${other} to spec.nodeSelector. The fields image and imagePins and the flag --distro must then name no other architecture.`;
  if (selected !== architecture)
    return failed(`A node selector names ${selected} nodes, but the images are for ${architecture}.`, remedy(selected));
  const eligible = nodes.filter((node) => findMisfit({ ...pod, nodeSelector, containers: [] }, [node]) === undefined);
  const others = eligible.filter((node) => architectureOf(node) !== architecture);
  if (others[0] === undefined) return undefined;
  const names = describeNodes(others);
  if (kind === Builtin.DaemonSet.kind)
    return warning(
      `The node agents have ${architecture} images, which cannot run on these labeled nodes: ${names}.`,
      `Label only ${architecture} nodes as compute or network nodes.`,
    );
  if (others.length === eligible.length)
    return failed(
      `The images are for ${architecture}, but the matching nodes have another architecture: ${names}.`,
      remedy(architectureOf(others[0])),
    );
  if (pod.nodeSelector?.[architectureLabel] !== undefined) return undefined;
  return warning(
    `The Pods of the existing cloud select no architecture, but their ${architecture} images cannot run on these nodes: ${names}.`,
    `Add ${architectureLabel}: ${architecture} to spec.nodeSelector, which restarts the Pods, or taint those nodes.`,
  );
}

function checkPublished(images: readonly string[]): Finding[] {
  const image = images.find((each) => !isPublishedImage(each));
  if (image === undefined) return [];
  const remedy = 'Use the Debian images, with the Helm value clouds.distro=debian, or a later release.';
  return [failed(`Kolla does not publish Arm images for the distribution and the release of ${image}.`, remedy)];
}
