import { Option } from 'commander';
import type { KubeObject } from '../../../../kube/object.ts';
import type { OperatorConfig } from '../../../../machines/engine/operator-definition.ts';
import { API_GROUP } from '../../../../machines/openstack/operator.ts';
import { UsageError } from '../../../../runtime/usage-error.ts';
import { ExitCode, outputOption, timeoutOption, toJson, type CommandDefinition } from '../../command.ts';
import { pluralize } from '../../format.ts';
import { readManifests } from '../../../manifests/files.ts';
import { filesOption, findOperator, selectNamespace } from '../plan/input.ts';
import { operatorFlagsOption } from '../plan/openstack.ts';
import { checkCluster } from './cluster.ts';
import { checkDeletionProtection, checkNamespace, checkPermissions, checkVersion } from './installation.ts';
import { checkNodes } from './node-pods.ts';
import { formatCheckResults, runChecks, type CheckResult } from './result.ts';

interface Flags {
  readonly filename?: readonly string[];
  readonly nodes?: true;
  readonly image?: string;
  readonly operatorFlags?: OperatorConfig;
  readonly output: 'text' | 'json';
  readonly timeout: number;
}

const minimalCloud: KubeObject = {
  apiVersion: `${API_GROUP}/v1alpha1`,
  kind: 'OpenStackControlPlane',
  metadata: { name: 'cloud' },
  spec: { ovnNetwork: {}, nova: { virtType: 'fake' } },
};

/** Without a manifest, the nodes are checked for the default hypervisor. */
const withKVM = (object: KubeObject): KubeObject =>
  object.kind === 'Nova' ? { ...object, spec: { virtType: 'kvm' } } : object;

export const preflightCommand: CommandDefinition<Flags> = {
  name: 'preflight',
  summary: 'Check whether the cluster can run a cloud',
  description:
    'Check the Kubernetes version, your permissions, the namespace, the deletion protection, StorageClasses, capacity, Pod Security, and the Gateway or IngressClass. The operator does not need to be installed. Without --nodes, the command changes nothing.\n\n' +
    'The exit code is 0 if the checks pass or only warn, 1 if a check could not run, 2 if a check fails, and 3 for an error.\n\n' +
    'Requires permission to read the checked objects, including all Nodes and Pods, and to create Pods in a dry run. With --nodes, it creates and deletes Pods. Unless the namespace has the Pod Security level privileged, it runs them in a temporary namespace with that level.',
  options: [
    filesOption(
      '-f, --filename <file>',
      'Manifests of the cloud, or - for standard input. Can be repeated. Defaults to a minimal control plane.',
    ),
    new Option(
      '--nodes',
      'Also run a Pod on each node to check KVM, kernel modules, interfaces, MTU and conflicts with the CNI plugin',
    ),
    new Option(
      '--image <image>',
      "Image with python3 and ip for the node Pods. Implies --nodes. Defaults to the cloud's ovn-controller image.",
    ).implies({ nodes: true }),
    operatorFlagsOption,
    outputOption('text', 'json'),
    timeoutOption,
  ],
  examples: {
    'Check a cluster before you install the operator': 'preflight',
    'Check a manifest, including its compute and network nodes': 'preflight -n openstack -f cloud.yaml --nodes',
  },
  async run(context, { filename, nodes, image, operatorFlags, output, timeout }) {
    const { cli, client } = context;
    const manifests = filename === undefined ? [minimalCloud] : readManifests(filename);
    const namespace = selectNamespace(manifests, context);
    const { operatorNamespace, settings } = await findOperator(context, namespace, operatorFlags);
    const cloud = await checkCluster(client, cli.kinds, manifests, {
      namespace,
      operatorNamespace,
      settings,
      time: cli.clock.now(),
    });
    if (!cloud.objects.some(({ apiVersion }) => apiVersion.startsWith(API_GROUP)))
      throw new UsageError(`The manifests must contain a custom resource of the API group ${API_GROUP}.`);
    const types = cli.kinds.map(({ type }) => type).filter((type) => manifests.some(({ kind }) => kind === type.kind));
    const [firstType] = types;
    const probe = manifests.find(({ kind }) => kind === firstType?.kind);
    const controlPlaneType = types.find(({ kind }) => kind === minimalCloud.kind);
    const results = await runChecks({
      Kubernetes: () => checkVersion(context),
      Permissions: () => checkPermissions(client, namespace, types),
      ...(firstType && probe && { Namespace: () => checkNamespace(client, namespace, firstType, probe) }),
      ...(controlPlaneType && {
        'Deletion protection': () => checkDeletionProtection(client, namespace, controlPlaneType),
      }),
    });
    results.push(...cloud.results);
    if (nodes) {
      const objects = filename === undefined ? cloud.objects.map(withKVM) : cloud.objects;
      results.push(
        ...(await runChecks({ Nodes: () => checkNodes(context, objects, { namespace, image, timeoutMs: timeout }) })),
      );
    }
    const count = (status: CheckResult['status']): number =>
      results.filter((result) => result.status === status).length;
    const summary = `${count('passed')} passed, ${count('failed')} failed, ${pluralize(count('warning'), 'warning')}, ${count('unknown')} not checked`;
    const subject = `${filename?.join(', ') ?? 'a minimal control plane'} in the namespace ${namespace}`;
    cli.print(
      output === 'json'
        ? toJson({ namespace, results })
        : `Checks for ${subject}: ${summary}.\n\n${formatCheckResults(results)}`,
    );
    if (count('failed') > 0) return ExitCode.failing;
    return count('unknown') > 0 ? ExitCode.incomplete : ExitCode.success;
  },
};
