/** Checks that the images of the node agents can run on the operating system of their nodes. */
import type { KubeClient } from '../../../../kube/client.ts';
import { Builtin, ofType, type KubeObject } from '../../../../kube/object.ts';
import { imageTag } from '../../../../machines/openstack/upgrade/releases.ts';
import { matchesLabelSelector } from './objects.ts';
import { formatNames, orPassed, warning, type Finding } from './result.ts';

/**
 * Warns about Rocky Linux images on Ubuntu nodes. A privileged container has no AppArmor profile of its own, so the
 * host's profile for `unix_chkpwd` applies to it. `sudo` then cannot read `/etc/shadow`, and `kolla_start` exits.
 */
export async function checkDistribution(
  client: KubeClient,
  objects: readonly KubeObject[],
): Promise<readonly Finding[]> {
  const agents = objects
    .flatMap((object) => ofType(Builtin.DaemonSet, object)?.spec?.template.spec ?? [])
    .filter(({ containers }) =>
      containers.some(
        ({ image = '', securityContext }) => securityContext?.privileged && imageTag(image).includes('rocky'),
      ),
    );
  if (agents.length === 0) return [];
  const { items: nodes } = await client.list(Builtin.Node);
  const labeled = nodes.filter(({ metadata }) =>
    agents.some(({ nodeSelector = {} }) => matchesLabelSelector({ matchLabels: nodeSelector }, metadata.labels)),
  );
  // Before the nodes are labeled, any of them may get the agents.
  const names = (labeled.length > 0 ? labeled : nodes)
    .filter(({ status }) => status?.nodeInfo?.osImage.startsWith('Ubuntu'))
    .map(({ metadata }) => metadata.name);
  const problem = warning(
    `The node agents use Rocky Linux images, but these nodes run Ubuntu: ${formatNames(names)}. The AppArmor profiles of the host can make the agents exit at startup.`,
    'Use Ubuntu or Debian images, for example with the Helm value clouds.distro=ubuntu.',
  );
  return orPassed(
    names.length > 0 ? [problem] : [],
    'No node runs the Rocky Linux images of the node agents on Ubuntu.',
  );
}
