import { Option } from 'commander';
import type { KubeObject } from '../../../kube/object.ts';
import { podTemplateImages } from '../../../machines/engine/images.ts';
import type { KindDefinition } from '../../../machines/engine/kind.ts';
import type { OperatorConfig } from '../../../machines/engine/operator-definition.ts';
import { backupImages } from '../../../machines/openstack/backup/images.ts';
import { Annotation, defaultOperatorConfig } from '../../../machines/openstack/operator.ts';
import { explainMissingPin } from '../../../machines/openstack/pods/image-tags.ts';
import { approveAndRun, listApprovals } from '../../plan/approvals.ts';
import { isBackupApproval } from '../../plan/schema.ts';
import { createEmptyCopy, type ClusterCopy } from '../../plan/cluster-copy.ts';
import { describeObject, type Change } from '../../plan/manifests.ts';
import type { Simulation } from '../../plan/simulation.ts';
import { UsageError } from '../../../runtime/usage-error.ts';
import { CommandError, type CommandContext, type CommandDefinition } from '../command.ts';
import { defaultOperatorNamespace } from '../openstack-installation.ts';
import { readManifests } from '../../manifests/files.ts';
import { filesOption, selectCloudObjects, selectNamespace } from './plan/input.ts';
import { parseOperatorConfig } from './plan/openstack.ts';

interface Flags {
  readonly filename: readonly string[];
  readonly from?: readonly string[];
  readonly operatorFlags?: OperatorConfig;
}

export const imagesCommand: CommandDefinition<Flags> = {
  name: 'images',
  summary: 'List the container images that a manifest needs',
  description:
    "Deploy the manifests in a simulated cluster, and print one image per line. The list includes the images of Jobs, node agents, backups and the Pods of this plugin. It does not include the operator's own image.\n\n" +
    'The command needs no cluster and no registry.',
  options: [
    filesOption(
      '-f, --filename <file>',
      'Manifests of the cloud, or - for standard input. Can be repeated.',
    ).makeOptionMandatory(),
    filesOption(
      '--from <file>',
      'Manifests before an upgrade. Adds their images, and the images that run only during the upgrade.',
    ),
    new Option(
      '--operator-flags <flags>',
      "Flags of the operator, such as '--distro=debian --image-prefix=example.org/kolla'",
    ).argParser(parseOperatorConfig),
  ],
  examples: {
    'List the images of a new cloud': 'images -f cloud.yaml',
    'List the images of an upgrade': 'images --from old.yaml -f cloud.yaml',
  },
  run: printImages,
  offline: { isRequested: () => true, run: printImages },
};

async function printImages(
  context: Pick<CommandContext, 'cli' | 'namespace' | 'hasNamespaceFlag'>,
  { filename, from, operatorFlags = defaultOperatorConfig }: Flags,
): Promise<number> {
  const { cli } = context;
  const stages = (from ? [from, filename] : [filename]).map(readManifests);
  const copy = createEmptyCopy({
    namespace: selectNamespace(stages.flat(), context),
    operatorNamespace: defaultOperatorNamespace,
    settings: { ...operatorFlags, allowPrivileged: true },
    time: Date.UTC(2026, 0, 6, 14, 1),
  });
  const [first = [], second] = stages.map((manifests) => selectDeployed(cli.kinds, copy.namespace, manifests));
  const images = await (second
    ? listUpgradeImages(cli.kinds, copy, [first, second])
    : listImages(cli.kinds, copy, first));
  if (images.size === 0)
    throw new UsageError('The manifests result in no Pods. Specify a file that contains an OpenStackControlPlane.');
  const [problem] = [...images].flatMap((image) => explainMissingPin(image) ?? []);
  if (problem !== undefined) throw new CommandError(`Backups cannot run, because ${problem}.`);
  cli.print(`${[...images].toSorted().join('\n')}\n`);
  return 0;
}

/** The simulation is loaded on demand, so that it does not delay the start of other commands. */
async function listImages(
  kinds: readonly KindDefinition[],
  copy: ClusterCopy,
  changes: readonly Change[],
): Promise<Set<string>> {
  const { deployFromScratch } = await import('../../plan/direct-deployment.ts');
  const simulation = await deployFromScratch(kinds, copy, (empty) => empty.apply(changes));
  try {
    assertReady(simulation, changes);
    return new Set([...simulation.listObjects().flatMap(podTemplateImages), ...listBackupImages(simulation)]);
  } finally {
    simulation.stop();
  }
}

/** Runs the controller, because some images are used only in the intermediate states of an upgrade. */
async function listUpgradeImages(
  kinds: readonly KindDefinition[],
  copy: ClusterCopy,
  stages: readonly (readonly Change[])[],
): Promise<Set<string>> {
  const simulation = new (await import('../../plan/simulation.ts')).Simulation(kinds, copy);
  const images = new Set<string>();
  simulation.world.api.store.subscribe(undefined, ({ object }) => {
    for (const image of podTemplateImages(object)) images.add(image);
  });
  try {
    for (const changes of stages) {
      simulation.apply(changes);
      await simulation.run();
      await approveAndRun(simulation, listApprovals(simulation).filter(isBackupApproval));
      assertReady(simulation, changes);
      for (const image of listBackupImages(simulation)) images.add(image);
    }
    return images;
  } finally {
    simulation.stop();
  }
}

function selectDeployed(
  kinds: readonly KindDefinition[],
  namespace: string,
  manifests: readonly KubeObject[],
): Change[] {
  // A restore cannot complete without its storage.
  const skipped = kinds.flatMap(({ type, plan }) => (plan.operation ? type.kind : []));
  return selectCloudObjects(kinds, namespace, manifests)
    .filter(({ kind }) => !skipped.includes(kind))
    .map((object) => ({ verb: 'apply', object: withoutPause(object) }));
}

/** @throws CommandError if a resource is not Ready, because the list would then be incomplete. */
function assertReady(simulation: Simulation, changes: readonly Change[]): void {
  const names = new Set(changes.map(({ object }) => describeObject(object)));
  const problems = simulation
    .listUnready()
    .filter((cr) => names.has(describeObject(cr)))
    .map((cr) => `${describeObject(cr)}: ${cr.status?.conditions?.find(({ type }) => type === 'Ready')?.message}`);
  if (problems.length > 0)
    throw new CommandError(
      `The list would be incomplete, because the manifests do not become Ready in a simulation. Correct them, or use --operator-flags for custom images.\n${problems.join('\n')}`,
    );
}

function withoutPause(object: KubeObject): KubeObject {
  const { [Annotation.paused]: _, ...annotations } = object.metadata.annotations ?? {};
  return { ...object, metadata: { ...object.metadata, annotations } };
}

/** All other Pods that start on demand, such as those of `verify` and `shell`, reuse the image of a workload. */
function listBackupImages(simulation: Simulation): string[] {
  const objects = new Map(simulation.listObjects().map((object) => [describeObject(object), object]));
  return [...objects.values()]
    .filter(({ kind }) => kind === 'OpenStackControlPlane')
    .flatMap(({ metadata: { name } }) =>
      Object.values(
        backupImages(
          simulation.copy.settings,
          objects.get(`MariaDB/${name}-mariadb`),
          objects.get(`Glance/${name}-glance`),
        ),
      ),
    );
}
