import { Option } from 'commander';
import type { KubeObject } from '../../../kube/object.ts';
import { podTemplateImages } from '../../../machines/engine/images.ts';
import type { OperatorConfig } from '../../../machines/engine/operator-definition.ts';
import { backupImages } from '../../../machines/openstack/backup/images.ts';
import { Annotation, defaultOperatorConfig } from '../../../machines/openstack/operator.ts';
import { explainMissingPin } from '../../../machines/openstack/pods/image-tags.ts';
import { approveAndRun, listApprovals } from '../../plan/approvals.ts';
import { isBackupApproval } from '../../plan/schema.ts';
import { createEmptyCopy } from '../../plan/cluster-copy.ts';
import { describeObject } from '../../plan/manifests.ts';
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
  // The simulation is loaded on demand, so that it does not delay the start of other commands.
  const simulation = new (await import('../../plan/simulation.ts')).Simulation(cli.kinds, copy);
  const images = new Set<string>();
  simulation.world.api.store.subscribe(undefined, ({ object }) => {
    for (const image of podTemplateImages(object)) images.add(image);
  });
  try {
    for (const manifests of stages) {
      await deploy(simulation, selectCloudObjects(cli.kinds, copy.namespace, manifests));
      for (const image of listBackupImages(simulation)) images.add(image);
    }
  } finally {
    simulation.stop();
  }
  if (images.size === 0)
    throw new UsageError('The manifests result in no Pods. Specify a file that contains an OpenStackControlPlane.');
  const [problem] = [...images].flatMap((image) => explainMissingPin(image) ?? []);
  if (problem !== undefined) throw new CommandError(`Backups cannot run, because ${problem}.`);
  cli.print(`${[...images].toSorted().join('\n')}\n`);
  return 0;
}

/** @throws CommandError if a resource does not become Ready, because the list would then be incomplete. */
async function deploy(simulation: Simulation, manifests: readonly KubeObject[]): Promise<void> {
  // A restore cannot complete without its storage.
  const skipped = simulation.kinds.flatMap(({ type, plan }) => (plan.operation ? type.kind : []));
  const objects = manifests.filter(({ kind }) => !skipped.includes(kind));
  simulation.apply(objects.map((object) => ({ verb: 'apply', object: withoutPause(object) })));
  await simulation.run();
  await approveAndRun(simulation, listApprovals(simulation).filter(isBackupApproval));
  const names = new Set(objects.map(describeObject));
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
