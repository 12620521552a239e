import { randomBytes } from 'node:crypto';
import type { V1PodSpec } from '@kubernetes/client-node';
import { Argument } from 'commander';
import type { KubeClient } from '../../../kube/client.ts';
import { Builtin, type KubeObject } from '../../../kube/object.ts';
import { plain } from '../../../kube/plain.ts';
import { sleep } from '../../../kube/ports.ts';
import { adminPasswordIn } from '../../../machines/parts/openstack/identity.ts';
import type { Secured } from '../../../machines/parts/spec.ts';
import { troubleIn } from '../../../machines/parts/pods/pods.ts';
import { bin } from '../../../machines/parts/pods/program.ts';
import { eventsAbout } from '../../../runtime/loop/events.ts';
import { pickBehind, type Entry } from '../../cloud.ts';
import {
  ExitCode,
  outputOption,
  timeoutOption,
  toJson,
  type CommandContext,
  type CommandDefinition,
} from '../../command.ts';
import { loadResources } from '../../resources.ts';
import { adminPod } from './admin-pod.ts';
import { verifyProgram } from './program.ts';

interface Flags {
  readonly output: 'text' | 'json';
  /** In milliseconds. */
  readonly timeout: number;
}

export const verifyCommand: CommandDefinition<Flags> = {
  name: 'verify',
  summary: 'Run an end-to-end smoke test of the cloud',
  description:
    'Run a Job that authenticates as the admin user, uploads an image, creates a network and boots an instance. The ' +
    'Job then deletes everything that it created, even if you interrupt this command.\n\n' +
    'Requires permission to list the custom resources, to get Deployments, to create and list Jobs and to read Pods and their logs.',
  arguments: [
    new Argument(
      '[resource...]',
      'OpenStackControlPlane or Keystone resource that identifies the cloud, as KIND/NAME. You can omit this argument if the namespace contains exactly one Keystone resource.',
    ),
  ],
  options: [outputOption('text', 'json'), timeoutOption],
  examples: { 'Test the cloud after an upgrade': 'verify -n openstack' },
  async run(context, flags) {
    const exitCode = await verify(context, flags);
    if (exitCode !== ExitCode.success && flags.output === 'text')
      context.cli.print(await context.capture('why', '-n', context.namespace ?? ''));
    return exitCode;
  },
};

const program = 'openstack-verify';

/** One line of the program. */
interface Step {
  readonly step: string;
  readonly ok: boolean;
  readonly seconds: number;
  readonly message: string;
}

/** Whose log tells more of a step. */
const asked: Readonly<Record<string, string>> = {
  token: 'keystone',
  image: 'glance',
  network: 'neutron',
  server: 'nova',
};

/** By the kind that answers for it: the type in Keystone's catalog. */
const services: Readonly<Record<string, string>> = {
  Keystone: 'identity',
  Glance: 'image',
  Placement: 'placement',
  Neutron: 'network',
  Nova: 'compute',
};

async function verify(context: CommandContext, { output: format, timeout: limitMs }: Flags): Promise<number> {
  const { cli, client, kubectlFlags } = context;
  const { all } = await loadResources(context, format);
  const keystone = pickBehind(context, all, 'Keystone');
  const { namespace, name: cloud } = keystone.summary;
  const api = await client.get(Builtin.Deployment, { namespace, name: `${cloud}-api` });
  const { items } = await client.list(Builtin.Job, { namespace, labelSelector: `app.kubernetes.io/name=${program}` });
  const begun = items.filter(isRunning).map(({ metadata }) => Date.parse(metadata.creationTimestamp ?? ''));
  const job = jobFor(keystone, all, podOf(api), limitMs, Math.min(cli.clock.now(), ...begun));
  const { name } = job.metadata;
  if (format === 'text')
    cli.print(
      `Running Job/${name} in namespace ${namespace} as the admin user of Keystone/${cloud}. The Job creates and then deletes an image, a network, a flavor and an instance.\n`,
    );
  await client.create(Builtin.Job, job);
  const steps: Step[] = [];
  let log = '';
  let held: string | undefined;
  const start = cli.clock.monotonic();
  for (const end = start + limitMs; ;) {
    const live = await client.get(Builtin.Job, { namespace, name });
    log = await cli.answerOf([...kubectlFlags, 'logs', '-n', namespace, `job/${name}`]);
    for (const step of stepsIn(log).slice(steps.length)) {
      steps.push(step);
      if (format === 'text') cli.print(lineOf(step));
    }
    if (!isRunning(live)) break;
    if (steps.length === 0 && held === undefined && cli.clock.monotonic() > start + patienceMs) {
      held = await whyHeld(client, live);
      if (held !== undefined) cli.complain(`The Job cannot start yet: ${plain(held)}\n`);
    }
    if (cli.clock.monotonic() > end) {
      cli.complain(`Error: Job/${name} timed out. To inspect it, run: kubectl describe -n ${namespace} job/${name}\n`);
      return ExitCode.incomplete;
    }
    await sleep(cli.clock, 1000);
  }
  if (format === 'json') cli.print(toJson({ items: steps }));
  const isWell = steps.length > 0 && steps.every(({ ok }) => ok);
  if (steps.length === 0) {
    const last = log.trim().split('\n').at(-1) ?? '';
    cli.complain(
      `Error: The Job reported no results. Last log line: ${plain(last) || '<none>'}\nTo read the full log, run: kubectl logs -n ${namespace} job/${name}\n`,
    );
  }
  const service = asked[steps.find(({ ok }) => !ok)?.step ?? ''];
  if (service !== undefined)
    cli.complain(
      `To read the log of the failed service, run: kubectl logs -n ${namespace} -l app.kubernetes.io/name=${service} --prefix --tail=50\n`,
    );
  return isWell ? ExitCode.success : ExitCode.incomplete;
}

/** After so long its Pod has mostly begun. */
const patienceMs = 10_000;

/** What keeps its Pod from beginning, or from being made. */
async function whyHeld(client: KubeClient, job: KubeObject): Promise<string | undefined> {
  const { namespace = '', name, uid = '' } = job.metadata;
  const { items } = await client.list(Builtin.Pod, {
    namespace,
    labelSelector: `batch.kubernetes.io/job-name=${name}`,
  });
  if (items.length > 0) return troubleIn(items)?.message;
  const events = await eventsAbout(client, { uid, namespace }, new AbortController().signal);
  return events.find(({ reason }) => reason === 'FailedCreate')?.note;
}

function isRunning(job: KubeObject): boolean {
  const { succeeded = 0, failed = 0 } = (job['status'] ?? {}) as { succeeded?: number; failed?: number };
  return succeeded + failed === 0;
}

function lineOf({ step, ok, seconds, message }: Step): string {
  return `${step.padEnd(8)} ${ok ? 'ok    ' : 'FAILED'} ${seconds.toFixed(1).padStart(6)} s  ${plain(message)}\n`;
}

function stepsIn(text: string): Step[] {
  return text.split('\n').flatMap((line) => (line.startsWith('{"step"') ? [JSON.parse(line) as Step] : []));
}

/** What lets a Pod of the cloud run where it does. */
interface Api extends Pick<V1PodSpec, 'imagePullSecrets' | 'nodeSelector' | 'tolerations'> {
  readonly containers: readonly [{ readonly image: string }];
}

function podOf(deployment: KubeObject): Api {
  return (deployment['spec'] as { template: { spec: Api } }).template.spec;
}

/** Runs where Keystone's Pods may, by their image; also in a namespace that enforces Pod Security `restricted`. */
function jobFor({ cr, summary }: Entry, all: readonly Entry[], api: Api, limitMs: number, over: number): KubeObject {
  const { namespace, name: keystone } = summary;
  const spec = (cr['spec'] ?? {}) as { region?: string; adminPasswordSecretName?: string } & Secured;
  const { containers, imagePullSecrets, nodeSelector, tolerations } = api;
  const password = adminPasswordIn(keystone, spec);
  const wanted = {
    // What runs from before then have left is nobody's any more.
    over: over / 1000,
    password: `Secret/${password.secret}`,
    services: all.flatMap(({ kind }) => services[kind.declaration.kind] ?? []),
  };
  const labels = { 'app.kubernetes.io/name': program };
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: `${program}-${randomBytes(3).toString('hex')}`, namespace, labels },
    spec: {
      backoffLimit: 0,
      ttlSecondsAfterFinished: 600,
      activeDeadlineSeconds: Math.ceil(limitMs / 1000),
      template: {
        metadata: { labels },
        spec: {
          ...adminPod(
            {
              keystone,
              namespace,
              ...(spec.region === undefined ? {} : { region: spec.region }),
              password,
              tls: spec.tls,
            },
            {
              name: 'verify',
              image: containers[0].image,
              command: [bin('python3'), '-c', verifyProgram],
              env: { WANTED: JSON.stringify(wanted), PYTHONWARNINGS: 'ignore' },
              resources: { requests: { cpu: '50m', memory: '96Mi' } },
            },
          ),
          imagePullSecrets,
          nodeSelector,
          tolerations,
          // In which it takes away what it has made.
          terminationGracePeriodSeconds: 150,
        },
      },
    },
  };
}
