/** The operator's command line. The parser, `--help` and the reference page all use this definition. */
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { supportedReleases, defaultRelease } from '../machines/openstack/upgrade/releases.ts';
import { integerParser, ipFamilyOption, parseImageList } from '../runtime/flag-parsers.ts';
import { UsageError } from '../runtime/usage-error.ts';
import { version } from '../runtime/version.ts';
import type { OperatorConfig } from '../machines/engine/operator-definition.ts';
import { defaultOperatorConfig } from '../machines/openstack/operator.ts';

/** The parsed command-line flags of the operator. `operatorFlagGroups` describes each flag. */
export interface OperatorFlags {
  readonly kubeconfig?: string;
  readonly context?: string;
  readonly namespace?: string;
  readonly operatorNamespace?: string;
  readonly workers: number;
  readonly leaderElect: boolean;
  readonly ipFamily?: 'IPv4' | 'IPv6';
  readonly release?: string;
  readonly jobDeadline: number;
  readonly allowPrivileged?: boolean;
  readonly allowedRoles?: string[];
  readonly allowedEnv?: string[];
  readonly imagePrefix: string;
  readonly distro: string;
  readonly allowedImages?: string[];
  readonly pullSecret?: string;
  readonly httpHost: string;
  readonly httpPort: number;
  readonly webHost: string;
  readonly webPort: number;
  readonly logLevel: string;
  readonly logFormat?: 'text' | 'json';
}

/** Command-line options, grouped by their heading in the `--help` output. */
export type FlagGroups = Readonly<Record<string, readonly Option[]>>;

export const operatorFlagGroups: FlagGroups = {
  'Cluster access and reconciliation': [
    new Option(
      '--kubeconfig <file>',
      "Path of the kubeconfig file. Defaults to $KUBECONFIG, then ~/.kube/config, then the Pod's ServiceAccount.",
    ),
    new Option('--context <name>', 'Name of the kubeconfig context. Defaults to the current context.'),
    new Option(
      '--namespace <name>',
      'Manage custom resources only in this namespace. Defaults to all namespaces.',
    ).argParser(parseNamespace),
    new Option(
      '--operator-namespace <name>',
      "Namespace in which the operator stores its leader election Lease and the Secret with its signing key (digest key). Defaults to the namespace of the operator's Pod, or to openstack-operator when run outside a Pod.",
    ),
    new Option(
      '--workers <count>',
      'Maximum number of concurrent reconciles. The custom resources of a single namespace can use at most half of this number.',
    )
      .argParser(integerParser(1))
      .default(16),
    new Option(
      '--leader-elect [boolean]',
      'Acquire the leader Lease before reconciling. Use --leader-elect=false only if exactly one operator process runs.',
    )
      .argParser(parseBoolean)
      .default(true),
    ipFamilyOption,
  ],
  OpenStack: [
    new Option(
      '--release <release>',
      `OpenStack release for new custom resources that do not specify a release. Defaults to ${defaultRelease}. Existing custom resources keep their release.`,
    ).choices(Object.keys(supportedReleases)),
    new Option('--job-deadline <seconds>', 'Maximum run time of a Job. Does not apply to database migrations.')
      .argParser(integerParser(1))
      .default(defaultOperatorConfig.jobDeadlineSeconds),
    new Option(
      '--allow-privileged',
      'Allow the privileged Pods that compute and network nodes require. These Pods run only in namespaces that enforce the Pod Security level privileged.',
    ),
    new Option(
      '--allowed-roles <list>',
      'Comma-separated Keystone roles that an OpenStackInventory may grant in addition to reader, member and manager. The roles admin and service apply to the whole cloud.',
    ).argParser(parseNames),
    new Option(
      '--allowed-env <list>',
      'Comma-separated names of the environment variables that spec.overrides may set. Variables such as PYTHONPATH and LD_PRELOAD let a user run code in the containers, including the privileged ones.',
    ).argParser(parseNames),
  ],
  'Container images': [
    new Option('--image-prefix <prefix>', 'Registry and repository path of the default images.').default(
      defaultOperatorConfig.imagePrefix,
    ),
    new Option(
      '--distro <name>',
      'Linux distribution of the default images: ubuntu, debian or rocky. The version in the image tag follows from the OpenStack release. The operator selects Arm images for Arm nodes. To always use them, append -aarch64. A value such as debian-bookworm selects its family, and an unknown value is used as the tag suffix.',
    ).default(defaultOperatorConfig.distro),
    new Option(
      '--allowed-images <list>',
      'Comma-separated images or image prefixes that custom resources may use in addition to the images under --image-prefix. Each entry must include its registry.',
    ).argParser(parseImageList),
    new Option(
      '--pull-secret <name>',
      'Name of the image pull Secret for the Pods that the operator creates. The Secret must exist in the namespace of each control plane.',
    ),
  ],
  'Metrics, web UI and logs': [
    new Option(
      '--http-host <address>',
      'Listen address for /healthz, /readyz and /metrics. 0.0.0.0 includes IPv6.',
    ).default('127.0.0.1'),
    new Option('--http-port <port>', 'Port for /healthz, /readyz and /metrics.')
      .argParser(integerParser(0))
      .default(8080),
    new Option(
      '--web-host <address>',
      'Listen address for the web UI and its API, which require authentication.',
    ).default('127.0.0.1'),
    new Option('--web-port <port>', 'Port for the web UI. 0 disables the web UI.')
      .argParser(integerParser(0))
      .default(0),
    new Option('--log-level <level>', 'Minimum severity of the messages to log.')
      .choices(['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'])
      .default('info'),
    new Option(
      '--log-format <format>',
      'Log format. Defaults to text if the output is a terminal, and to json otherwise.',
    ).choices(['text', 'json']),
  ],
};

/** Parses the arguments. Throws a `CommanderError` after it has printed the help, the version or a usage error. */
export function parseOperatorFlags(args: readonly string[]): OperatorFlags {
  const program = new Command('openstack-operator').description('Deploy and manage OpenStack on Kubernetes.');
  return addFlags(program, operatorFlagGroups).parse(args, { from: 'user' }).opts<OperatorFlags>();
}

/** Adds the options, `--help` and `--version` to `program`, and makes it throw instead of exiting. */
export function addFlags(program: Command, flagGroups: FlagGroups): Command {
  program
    .version(version, '--version', 'Print the version and exit.')
    .helpOption('-h, --help', 'Print help and exit.')
    .configureHelp({ helpWidth: 100 })
    .configureOutput({ outputError: (text, write) => write(text.replace(/^error:/, 'Error:')) })
    .exitOverride();
  for (const [heading, options] of Object.entries(flagGroups)) {
    program.optionsGroup(`${heading}:`);
    for (const option of options) program.addOption(option);
  }
  return program;
}

function parseNames(text: string): string[] {
  return text.split(',').flatMap((name) => name.trim() || []);
}

/** The command-line flags that affect the Kubernetes objects that the operator creates. */
export type OperatorConfigFlags = Pick<
  OperatorFlags,
  | 'imagePrefix'
  | 'allowedImages'
  | 'distro'
  | 'release'
  | 'pullSecret'
  | 'jobDeadline'
  | 'allowPrivileged'
  | 'allowedRoles'
  | 'allowedEnv'
  | 'ipFamily'
>;

export function operatorConfigFromFlags(flags: OperatorConfigFlags): OperatorConfig {
  const { imagePrefix, allowedImages = [], distro, release, pullSecret, jobDeadline, allowPrivileged = false } = flags;
  return {
    imagePrefix,
    allowedImages,
    distro,
    release,
    pullSecret,
    jobDeadlineSeconds: jobDeadline,
    allowPrivileged,
    allowedRoles: flags.allowedRoles ?? [],
    allowedEnv: flags.allowedEnv ?? [],
    ...(flags.ipFamily && { ipFamily: flags.ipFamily }),
  };
}

/** Prints an error that ended the process. Returns the exit code, which is 2 for a usage error. */
export function reportFatalError(error: unknown): number {
  // Commander has already printed the help, the version or its own error.
  const isFromParser = error instanceof CommanderError;
  if (isFromParser && error.exitCode === 0) return 0;
  if (!isFromParser) process.stderr.write(`Error: ${error instanceof Error ? error.message : String(error)}\n`);
  if (!isFromParser && !(error instanceof UsageError)) return 1;
  process.stderr.write('Run with --help for usage.\n');
  return 2;
}

/** Returns the flag reference page in Markdown. */
export function renderFlagReference(sandboxFlagGroups: FlagGroups): string {
  const renderRow = ({ flags, description, argChoices, defaultValue }: Option): string => {
    const text = description.replaceAll(/--[a-z-]+(?:=\w+| help)?|[$~][\w/.]*\w/g, '`$&`');
    const choices =
      argChoices === undefined ? '' : ` Valid values: ${argChoices.map((value) => `\`${value}\``).join(', ')}.`;
    const defaultText = defaultValue === undefined ? '' : ` Defaults to \`${String(defaultValue)}\`.`;
    return `| \`${flags}\` | ${text}${choices}${defaultText} |`;
  };
  const renderGroups = (flagGroups: FlagGroups): string[] =>
    Object.entries(flagGroups).map(
      ([heading, options]) =>
        `## ${heading}\n\n| Flag | Description |\n| --- | --- |\n${options.map(renderRow).join('\n')}`,
    );
  const page = [
    '# Operator flags',
    '<!-- Generated by `npm run generate` from src/entry/flags.ts. Do not edit. -->',
    'This page lists the command-line flags of the operator. To print the same list, run the operator with `--help`. If you install with Helm, see [Helm values](helm-values.md).',
    ...renderGroups(operatorFlagGroups),
    ...renderGroups(sandboxFlagGroups),
    'The sandbox runs the operator against a simulated Kubernetes cluster, and is not part of the operator image. To start it, run `openstack-operator sandbox FLAGS`, or `npm start -- FLAGS` in a clone of the repository. In addition to its own flags, the sandbox accepts `--workers` and the flags in the sections [OpenStack](#openstack) and [Container images](#container-images).',
  ];
  return `${page.join('\n\n')}\n`;
}

function parseBoolean(text: string): boolean {
  if (text !== 'true' && text !== 'false') throw new InvalidArgumentError('The value must be true or false.');
  return text === 'true';
}

export function parseNamespace(text: string): string {
  if (/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/.test(text)) return text;
  throw new InvalidArgumentError(
    'The value must be the name of one namespace. To manage several namespaces, omit the flag or run one operator for each.',
  );
}
