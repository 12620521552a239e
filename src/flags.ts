/** The operator's command line. The parser, `--help` and the reference page all use this definition. */
import { Command, InvalidArgumentError, Option } from 'commander';
import { defaultOperatorConfig } from './machines/engine/operator-config.ts';
import { supportedReleases, defaultRelease } from './machines/openstack/releases.ts';
import { version } from './version.ts';

/** The parsed command-line flags of the operator. `flagGroups` describes each flag. */
export interface OperatorFlags {
  readonly kubeconfig?: string;
  readonly namespace?: string;
  readonly operatorNamespace?: string;
  readonly workers: number;
  readonly leaderElect: boolean;
  readonly release?: string;
  readonly jobDeadline: number;
  readonly allowPrivileged?: true;
  readonly imagePrefix: string;
  readonly distro: string;
  readonly allowedImages?: string[];
  readonly pullSecret?: string;
  readonly httpHost: string;
  readonly httpPort?: number;
  readonly webHost: string;
  readonly webPort: number;
  readonly logLevel: string;
  readonly logFormat?: 'text' | 'json';
  readonly sandbox?: true;
  readonly file?: string[];
  readonly once?: true;
  readonly speed: number;
  readonly nodes: number;
  readonly fault?: string[];
  readonly apiPort: number;
  readonly quiet?: true;
}

const flagGroups: Readonly<Record<string, readonly Option[]>> = {
  'Cluster access and reconciliation': [
    new Option(
      '--kubeconfig <file>',
      "Path of the kubeconfig file. Defaults to $KUBECONFIG, then the Pod's ServiceAccount, then ~/.kube/config.",
    ),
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
  ],
  'Container images': [
    new Option('--image-prefix <prefix>', 'Registry and repository path of the default images.').default(
      defaultOperatorConfig.imagePrefix,
    ),
    new Option(
      '--distro <name>',
      'Linux distribution of the default images. The image tag consists of the OpenStack release followed by this value.',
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
    new Option('--http-host <address>', 'Listen address for /healthz, /readyz and /metrics.').default('127.0.0.1'),
    new Option(
      '--http-port <port>',
      'Port for /healthz, /readyz and /metrics. Defaults to 8080, or to a free port with --sandbox.',
    ).argParser(integerParser(0)),
    new Option(
      '--web-host <address>',
      'Listen address for the web UI and its API, which require authentication.',
    ).default('127.0.0.1'),
    new Option(
      '--web-port <port>',
      'Port for the web UI. 0 disables the web UI. The sandbox ignores this flag and serves the web UI on --http-port.',
    )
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
  Sandbox: [
    new Option(
      '--sandbox',
      'Run against a simulated cluster in this process, and apply the manifests in samples/. The other sandbox flags apply only with this flag.',
    ),
    new Option(
      '--file <path>',
      'Apply this YAML file or directory instead of samples/. For a directory, apply the files that its kustomization.yaml lists, or all YAML files if it has none. Can be repeated.',
    ).argParser(collectRepeated),
    new Option('--once', 'Exit the sandbox when all custom resources are Ready.'),
    new Option('--speed <factor>', 'Run the simulated nodes faster by this factor.')
      .argParser(integerParser(1))
      .default(1),
    new Option('--nodes <count>', 'Number of simulated nodes.').argParser(integerParser(1)).default(1),
    new Option(
      '--fault <name[:target]>',
      'Inject this simulated fault when the sandbox starts. Can be repeated. Use --fault help to list the faults.',
    ).argParser(collectRepeated),
    new Option('--api-port <port>', 'Port of the simulated Kubernetes API server. 0 selects a free port.')
      .argParser(integerParser(0))
      .default(0),
    new Option('--quiet', 'Print the connection details of the sandbox, but no progress messages.'),
  ],
};

/** Parses the arguments. Throws a `CommanderError` after it has printed the help, the version or a usage error. */
export function parseOperatorFlags(args: readonly string[]): OperatorFlags {
  const program = new Command('openstack-operator')
    .description('Deploy and manage OpenStack on Kubernetes.')
    .version(version, '--version', 'Print the version and exit.')
    .helpOption('-h, --help', 'Print help and exit.')
    .configureHelp({ helpWidth: 100 })
    .configureOutput({ outputError: (text, write) => write(text.replace(/^error:/, 'Error:')) })
    .exitOverride();
  for (const [heading, options] of Object.entries(flagGroups)) {
    program.optionsGroup(`${heading}:`);
    for (const option of options) program.addOption(option);
  }
  return program.parse(args, { from: 'user' }).opts<OperatorFlags>();
}

/** Returns the flag reference page in Markdown. */
export function renderFlagReference(): string {
  const renderRow = ({ flags, description, argChoices, defaultValue }: Option): string => {
    const text = description.replaceAll(/--[a-z-]+(?:=\w+| help)?|[$~][\w/.]*\w/g, '`$&`');
    const choices =
      argChoices === undefined ? '' : ` Valid values: ${argChoices.map((value) => `\`${value}\``).join(', ')}.`;
    const defaultText = defaultValue === undefined ? '' : ` Defaults to \`${String(defaultValue)}\`.`;
    return `| \`${flags}\` | ${text}${choices}${defaultText} |`;
  };
  const sections = Object.entries(flagGroups).map(
    ([heading, options]) =>
      `## ${heading}\n\n| Flag | Description |\n| --- | --- |\n${options.map(renderRow).join('\n')}`,
  );
  const page = [
    '# Operator flags',
    '<!-- Generated by `npm run generate` from src/flags.ts. Do not edit. -->',
    'This page lists the command-line flags of the operator. To print the same list, run the operator with `--help`. If you install with Helm, see [Helm values](helm-values.md).',
    ...sections,
  ];
  return `${page.join('\n\n')}\n`;
}

function collectRepeated(value: string, previous: readonly string[] = []): string[] {
  return [...previous, value];
}

function parseBoolean(text: string): boolean {
  if (text !== 'true' && text !== 'false') throw new InvalidArgumentError('The value must be true or false.');
  return text === 'true';
}

function parseNamespace(text: string): string {
  if (/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/.test(text)) return text;
  throw new InvalidArgumentError(
    'The value must be the name of one namespace. To manage several namespaces, omit the flag or run one operator for each.',
  );
}

function integerParser(minimum: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (Number.isInteger(value) && value >= minimum) return value;
    throw new InvalidArgumentError(`The value must be an integer of at least ${minimum}.`);
  };
}

/** Each entry needs its registry, because the admission policy compares the same list with full image names. */
function parseImageList(text: string): string[] {
  const list = text.split(',').flatMap((entry) => entry.trim() || []);
  const invalid = list.find((entry) => !/^([^/.:]*[.:][^/]*|localhost)(\/[^/\s]+)*$/.test(entry));
  if (invalid === undefined) return list;
  throw new InvalidArgumentError(
    `'${invalid}' must be an image or an image prefix that includes the registry, such as quay.io/openstack.kolla.`,
  );
}
