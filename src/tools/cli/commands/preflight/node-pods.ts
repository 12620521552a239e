/** Runs one short-lived Pod on each node to collect its facts. */
import { randomBytes } from 'node:crypto';
import type { V1PodSpec } from '@kubernetes/client-node';
import { ignoreApiError } from '../../../../kube/errors.ts';
import { sleep } from '../../../../kube/clock.ts';
import { omitUndefined, Builtin, ofType, refOf, type KubeObject, type Pod } from '../../../../kube/object.ts';
import { KubernetesLabel } from '../../../../machines/engine/annotations.ts';
import { hostAccessSELinuxOptions } from '../../../../machines/openstack/pods/kolla-pod.ts';
import { findPodFailure, hasTerminalPhase } from '../../../../machines/resources/pods/pods.ts';
import type { CommandContext } from '../../command.ts';
import { pluralize } from '../../format.ts';
import { buildInspectCommand, evaluateNode, type NodeFacts } from './node-checks.ts';
import { selectNodeTargets, type NodeTarget } from './node-requirements.ts';
import { matchesLabelSelector, isNodeReady } from './objects.ts';
import { unknown, warning, type CheckResult } from './result.ts';
import { jobPodMetadata } from '../../../../machines/resources/pods/pod-spec.ts';
import { withPrograms } from '../../../../machines/resources/pods/program-volume.ts';
import { architectureLabel } from '../../../../kube/node-fit.ts';

interface NodePodOptions {
  readonly namespace: string;
  readonly image: string;
  readonly imagePullSecrets: V1PodSpec['imagePullSecrets'];
  readonly timeoutMs: number;
}

const check = 'Nodes';
const appName = 'openstack-preflight';

/** Checks the compute and network nodes of the cloud that consists of `objects`. */
export async function checkNodes(
  context: CommandContext,
  objects: readonly KubeObject[],
  flags: Pick<NodePodOptions, 'namespace' | 'timeoutMs'> & { readonly image: string | undefined },
): Promise<CheckResult[]> {
  const { client } = context;
  const agent = objects
    .map((object) => ofType(Builtin.DaemonSet, object)?.spec?.template.spec)
    .find((spec) => spec?.containers[0]?.name === 'ovn-controller');
  const image = flags.image ?? agent?.containers[0]?.image;
  if (image === undefined)
    return [
      {
        check,
        ...unknown(
          'The manifests result in no ovn-controller, whose image the node Pods use.',
          'Set spec.ovnNetwork, or use --image.',
        ),
      },
    ];
  const options = { ...flags, image, imagePullSecrets: agent?.imagePullSecrets };
  const nodes = await client.list(Builtin.Node);
  // The node agents do not run on a node with another architecture, and neither does their image.
  const matchLabels = omitUndefined({ [architectureLabel]: agent?.nodeSelector?.[architectureLabel] });
  const targets = selectNodeTargets(
    objects,
    nodes.items.filter(({ metadata }) => matchesLabelSelector({ matchLabels }, metadata.labels)),
    (await client.list(Builtin.Pod, { namespace: options.namespace })).items,
  );
  const pods = await runPods(
    context,
    targets.filter(({ node }) => isNodeReady(node)),
    options,
  );
  const results = targets.flatMap((target) => {
    const node = target.node.metadata.name;
    return evaluatePod(
      target,
      pods.find(({ spec }) => spec?.nodeName === node),
    ).map((result): CheckResult =>
      Object.assign(result, { node }, target.isCandidate && result.status === 'failed' ? { status: 'warning' } : {}),
    );
  });
  if (targets.some(({ isCandidate }) => !isCandidate)) return results;
  const note = warning(
    'No node has a label of this cloud, so all nodes were inspected and their problems are only warnings.',
    'To select nodes, set the labels openstack.k8s.io/network and openstack.k8s.io/compute.',
  );
  return [{ check, ...note }, ...results];
}

function evaluatePod({ node, requirements }: NodeTarget, pod: Pod | undefined): CheckResult[] {
  if (!isNodeReady(node))
    return [{ check, ...unknown('The node is not Ready.', 'Repair the node, and run the command again.') }];
  const report = pod?.status?.containerStatuses?.[0]?.state?.terminated?.message ?? '';
  if (pod?.status?.phase === 'Succeeded' && /^\{.*\}$/.test(report))
    return evaluateNode(requirements, JSON.parse(report) as NodeFacts);
  const cause =
    pod === undefined ? 'it was deleted' : (findPodFailure([pod])?.message ?? `its phase is ${pod.status?.phase}`);
  const remedy = 'Use --image to specify an image with python3 and ip that the node can pull, or increase --timeout.';
  return [{ check, ...unknown(`The Pod reported no result: ${cause}.`, remedy) }];
}

/** Creates the Pods, waits for them and deletes them. Returns their last state. */
async function runPods(
  { cli, client }: CommandContext,
  targets: readonly NodeTarget[],
  options: NodePodOptions,
): Promise<Pod[]> {
  const run = `${appName}-${randomBytes(3).toString('hex')}`;
  const labels = { 'app.kubernetes.io/name': appName, 'app.kubernetes.io/instance': run };
  const live = await ignoreApiError(client.get(Builtin.Namespace, { name: options.namespace }), 'NotFound');
  const namespace = live?.metadata.labels?.[KubernetesLabel.podSecurity] === 'privileged' ? options.namespace : run;
  const isTemporary = namespace === run;
  const listPods = async () =>
    (await client.list(Builtin.Pod, { namespace, labelSelector: `app.kubernetes.io/instance=${run}` })).items;
  cli.printError(
    `Inspecting ${pluralize(targets.length, 'node')} with Pods in the ${isTemporary ? 'temporary ' : ''}namespace ${namespace}.\n`,
  );
  if (isTemporary) {
    const metadata = { name: run, labels: { ...labels, [KubernetesLabel.podSecurity]: 'privileged' } };
    await client.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata });
  }
  try {
    // The API server rejects Pods until the default ServiceAccount of a new namespace exists.
    if (isTemporary)
      await client.apply(Builtin.ServiceAccount, {
        apiVersion: 'v1',
        kind: 'ServiceAccount',
        metadata: { namespace, name: 'default' },
      });
    for (const [index, target] of targets.entries()) {
      const metadata = { namespace, name: `${run}-${index}`, ...jobPodMetadata({}, { labels }) };
      const pod = withPrograms({ metadata, spec: buildPodSpec(target, options) });
      await client.create(Builtin.Pod, { apiVersion: 'v1', kind: 'Pod', ...pod });
    }
    const deadline = cli.clock.now() + options.timeoutMs;
    for (;;) {
      const pods = await listPods();
      if (
        cli.clock.now() >= deadline ||
        pods.every((pod) => hasTerminalPhase(pod) || findPodFailure([pod]) !== undefined)
      )
        return pods;
      await sleep(cli.clock, 1000);
    }
  } finally {
    if (isTemporary) await client.delete(Builtin.Namespace, { name: run });
    else for (const pod of await listPods()) await ignoreApiError(client.delete(Builtin.Pod, refOf(pod)), 'NotFound');
  }
}

function buildPodSpec(
  { node, requirements }: NodeTarget,
  { image, imagePullSecrets = [], timeoutMs }: NodePodOptions,
): V1PodSpec {
  return {
    nodeName: node.metadata.name,
    tolerations: [{ operator: 'Exists' }],
    hostNetwork: true,
    // The script reads the mounts of the host from /proc/1.
    hostPID: true,
    restartPolicy: 'Never',
    activeDeadlineSeconds: Math.max(1, Math.ceil(timeoutMs / 1000)),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    imagePullSecrets,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: 65534,
      runAsGroup: 65534,
      seccompProfile: { type: 'RuntimeDefault' },
      seLinuxOptions: hostAccessSELinuxOptions,
    },
    // The container has no requests, because the kubelet of a full node would reject it.
    containers: [
      {
        name: 'inspect',
        image,
        command: buildInspectCommand(requirements, '$(HOST_IP)', '/dev/termination-log'),
        env: [{ name: 'HOST_IP', valueFrom: { fieldRef: { fieldPath: 'status.hostIP' } } }],
        terminationMessagePolicy: 'FallbackToLogsOnError',
        securityContext: {
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ['ALL'] },
        },
        volumeMounts: [{ name: 'modules', mountPath: '/lib/modules', readOnly: true }],
      },
    ],
    volumes: [{ name: 'modules', hostPath: { path: '/lib/modules', type: 'DirectoryOrCreate' } }],
  };
}
