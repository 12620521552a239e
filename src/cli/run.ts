import { parseArgs } from 'node:util';
import type { KubeClient } from '../kube/client.ts';
import { isApiError } from '../kube/errors.ts';
import { refOf } from '../kube/object.ts';
import { plain } from '../kube/plain.ts';
import { sleep } from '../kube/ports.ts';
import { Annotation } from '../machines/engine/annotations.ts';
import { isMisuse, Misuse } from '../misuse.ts';
import { version } from '../version.ts';
import { mermaidOf } from '../web/diagram/mermaid.ts';
import { renderSvg } from '../web/diagram/svg.ts';
import { happeningsOf, type Happening } from '../web/past/happenings.ts';
import { isOpen } from '../web/instances.ts';
import { historyOf, liveOverlay } from '../web/overlay.ts';
import { byUrgency } from '../web/stories.ts';
import { adopt } from './commands/adopt.ts';
import { lacksIn, mergedAlike, rootOf, traceOf, whyOf, type Why } from './answers.ts';
import { backup } from './commands/backup.ts';
import { bundle } from './commands/support-bundle.ts';
import type { Cli } from './cli.ts';
import { pick, type Entry } from './cloud.ts';
import { cloudsYaml } from './commands/clouds-yaml.ts';
import { readWithDoubt } from './staleness.ts';
import { whyEmpty } from './empty.ts';
import { leftovers } from './commands/retained/retained.ts';
import { home, lackOf, tellVersion } from './operator.ts';
import { reportOf } from './pod.ts';
import { rotate } from './commands/rotate.ts';
import { changesText, heardText, historyText, lacksText, statusText, traceText, whyAllText, whyText } from './text.ts';
import { uninstall } from './commands/teardown/teardown.ts';
import { verify } from './commands/verify/verify.ts';

export const usage = `kubectl openstack: why is my cloud not ready?

  status                 how all resources stand; -w goes on to tell what changes until all are Ready
  why [KIND/NAME]        why it is where it is: the object that it waits for, and what is wrong with it;
                         without a name, of all that are not Ready
  trace KIND/NAME        it, and what it is made of and built on, down to the object that holds it
  history [KIND/NAME]    the arrows that it followed, with their causes; without a name, those of all
  graph KIND/NAME        its machine, with where it is (-o svg or mermaid)
  pause KIND/NAME        no more changes to it, until
  resume KIND/NAME       goes on
  retry KIND/NAME        what has failed is tried again now
  rotate KIND/NAME WHAT  another password or key, such as db-password; without WHAT, what there is
  adopt KIND/NAME        shows what has a name of its and is not proven its own, and has it taken over
  leftovers [KIND/NAME]  what deleted resources have left: passwords, keys and volumes; --delete takes it away for good
  uninstall              deletes all resources in the right order, and tells what is left; of the namespace, or -A
  verify                 uses the cloud as a user would: token, image, network, server; and takes it all away
  clouds-yaml [NAME]     the file by which openstack is the user admin of a cloud: > clouds.yaml
  backup [KIND/NAME]     all databases of a cloud as SQL: > cloud.sql
  ui                     a way to the operator's pages, until Ctrl-C
  bundle                 all that a bug report needs of a namespace, without what its Secrets hold: > cloud.txt
  version                of this program, and which image the operator has

  -n, --namespace NS     default: that of the kubeconfig
  -A, --all-namespaces   with status, why, history, leftovers and uninstall
      --delete           with leftovers: of each KIND/NAME that is named, what nobody uses
  -y, --yes              with uninstall, adopt and leftovers --delete: do not ask
  --force                with rotate: start even if some Pods cannot receive the new value
  -w, --watch            with status
      --since TIME       with history: only what happened within 90s, 30m, 1h or 2d
      --timeout TIME     with uninstall and verify: how long it waits for the end (15m)
  -o, --output FORMAT    text or json; of graph: svg, mermaid or json
      --kubeconfig FILE  default: KUBECONFIG, ~/.kube/config
      --context NAME     of the kubeconfig
      --internal         with clouds-yaml: by the address inside the cluster, also where there is a public one
      --port PORT        with ui: on this machine (8081)
      --version          of this program alone

Ends with 0: Ready, or done. 1: not Ready, or not done. 2: failed, or a person has to act. 3: it could not be asked.
`;

type Command = (
  entry: Entry,
  all: readonly Entry[],
  format: string,
  cli: Cli,
  client: KubeClient,
) => Promise<void> | void;

const tryAgain = annotates((now) => ({ [Annotation.retry]: new Date(now).toISOString() }), 'is tried again');

const commands: Readonly<Record<string, Command>> = {
  why: async (entry, all, format, cli, client) => {
    const why = await lookCloser(entry, all, client);
    cli.print(format === 'json' ? json(why) : `${whyText(why, cli.clock.now())}${lacksText(lacksIn([entry]))}`);
  },
  trace: (entry, all, format, cli) => {
    const trace = traceOf(entry, all);
    cli.print(format === 'json' ? json(trace) : traceText(trace));
  },
  graph: (entry, _, format, cli) => {
    const geometry = cli.diagrams.get(entry.summary.kind);
    if (geometry === undefined) throw new Misuse(`there is no diagram of ${entry.summary.kind}`);
    const overlay = { ...liveOverlay(geometry, entry.summary, [], historyOf(entry.cr)), isAlone: true };
    const drawn: Record<string, () => string> = {
      svg: () => renderSvg(geometry, overlay),
      mermaid: () => mermaidOf(geometry, [entry.summary.state]),
      json: () => json({ ...geometry, overlay }),
    };
    const draw = drawn[format === 'text' ? 'mermaid' : format];
    if (draw === undefined) throw new Misuse(`a graph comes as svg, mermaid or json, not as '${format}'`);
    cli.print(draw());
  },
  pause: annotates(() => ({ [Annotation.paused]: 'true' }), 'is paused: it changes nothing until it is resumed'),
  resume: annotates(() => ({ [Annotation.paused]: null }), 'goes on'),
  retry: (entry, all, format, cli, client) => {
    const { kind, namespace, name, ready, paused } = entry.summary;
    if (paused)
      throw new Misuse(
        `${kind}/${name} is paused, and nothing of it is tried: kubectl openstack resume -n ${namespace} ${kind.toLowerCase()}/${name}`,
      );
    if (ready !== 'True') return tryAgain(entry, all, format, cli, client);
    cli.print(`${kind}/${name} is Ready: there is nothing to try again\n`);
  },
};

/** With the Pod that decides, asked as it is now. */
async function lookCloser(entry: Entry, all: readonly Entry[], client: KubeClient): Promise<Why> {
  const { namespace, cause, ready } = rootOf(entry, all).summary;
  const pod = cause === undefined || ready === 'True' ? undefined : await reportOf(client, namespace, cause);
  return whyOf(entry, all, pod);
}

/** What can be said of many at once. */
interface Asked {
  /** Those that were asked for: one by its name, or all. */
  readonly entries: readonly Entry[];
  readonly all: readonly Entry[];
  readonly format: string;
  readonly withNamespace: boolean;
  /** Moment, as milliseconds since the epoch. */
  readonly since: number;
  /** When the operator spoke last, RFC 3339; undefined where that is doubtful. */
  readonly heard: string | undefined;
  readonly cli: Cli;
  readonly client: KubeClient;
}

const surveys: Readonly<Record<string, (asked: Asked) => number | Promise<number>>> = {
  status: ({ entries, format, withNamespace, heard, cli }) => {
    const items = entries.map(({ summary }) => summary);
    cli.print(
      format === 'json'
        ? json({ items })
        : `${statusText(entries, cli.clock.now(), withNamespace)}${lacksText(lacksIn(entries))}${heardText(heard, cli.clock.now())}`,
    );
    return exitCodeOf(entries);
  },
  history: ({ entries, all, format, withNamespace, since, cli }) => {
    const told = (some: readonly Entry[]) => some.map(({ kind, cr }) => ({ kind: kind.declaration.kind, cr }));
    const isLate = ({ at, outage }: Happening): boolean =>
      outage === undefined ? Date.parse(at) >= since : outage.until === undefined || Date.parse(outage.until) >= since;
    const items = happeningsOf(told(entries), told(all)).filter(isLate).reverse();
    cli.print(format === 'json' ? json({ items }) : historyText(items, cli.clock.now(), withNamespace));
    return 0;
  },
  why: async ({ all, format, cli, client }) => {
    const open = all.filter(({ summary }) => isOpen(summary));
    const roots = new Set(open.map((entry) => rootOf(entry, all)));
    const urgency = (why: Why) => ({ ...why, holdsUp: why.blocks.length });
    const found = await Promise.all([...roots].map((root) => lookCloser(root, all, client)));
    // Of those that are alike the most urgent speaks.
    const items = mergedAlike(found.sort((a, b) => byUrgency(urgency(a), urgency(b))));
    items.sort((a, b) => byUrgency(urgency(a), urgency(b)));
    cli.print(
      format === 'json' ? json({ items }) : `${whyAllText(items, all, cli.clock.now())}${lacksText(lacksIn(all))}`,
    );
    return exitCodeOf(all);
  },
};

/** Runs one command; resolves to the exit code. */
export async function run(args: readonly string[], cli: Cli): Promise<number> {
  try {
    return await dispatch(args, cli);
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    cli.complain(`${plain(message)}\n`);
    if (isMisuse(error)) cli.complain('kubectl openstack --help tells what there is\n');
    else if (isApiError(error, 'Forbidden'))
      cli.complain(
        'it needs the right to get, list and (to pause, resume, retry and adopt) patch the resources, to patch what is adopted, and to delete resources to uninstall; for leftovers to list Secrets, claims and what has Pods; for a bundle to read Secrets, or they could not be struck out\n',
      );
    return 3;
  }
}

/** Commands with ways of their own. */
const deeds = [
  'rotate',
  'adopt',
  'leftovers',
  'uninstall',
  'bundle',
  'verify',
  'clouds-yaml',
  'backup',
  'version',
  'ui',
];

async function dispatch(args: readonly string[], cli: Cli): Promise<number> {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      help: { type: 'boolean', short: 'h', default: false },
      version: { type: 'boolean', default: false },
      namespace: { type: 'string', short: 'n' },
      'all-namespaces': { type: 'boolean', short: 'A', default: false },
      output: { type: 'string', short: 'o', default: 'text' },
      kubeconfig: { type: 'string' },
      context: { type: 'string' },
      since: { type: 'string' },
      timeout: { type: 'string', default: '15m' },
      yes: { type: 'boolean', short: 'y', default: false },
      delete: { type: 'boolean', default: false },
      force: { type: 'boolean', default: false },
      internal: { type: 'boolean', default: false },
      watch: { type: 'boolean', short: 'w', default: false },
      port: { type: 'string', default: '8081' },
    },
  });
  const [command = 'help', ...words] = positionals;
  if (values.help || values.version || command === 'help') {
    cli.print(values.version ? `${version}\n` : usage);
    return 0;
  }
  const { kubeconfig, context, port } = values;
  const where = Object.entries({ kubeconfig, context }).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}`, value],
  );
  const [one, survey] = [commands[command], surveys[command]];
  if (one === undefined && survey === undefined && !deeds.includes(command)) {
    const known = [...new Set([...Object.keys(surveys), ...Object.keys(commands)])].join(', ');
    throw new Misuse(`there is no command '${command}'; there are ${known}, ${deeds.join(', ')}`);
  }
  const format = values.output;
  if (command !== 'graph' && format !== 'text' && format !== 'json')
    throw new Misuse(`-o is text or json, not '${format}'`);
  if (values.watch && (command !== 'status' || format !== 'text')) throw new Misuse('-w goes with status, as text');
  if (values.delete && command !== 'leftovers') throw new Misuse('--delete goes with leftovers');
  if (values.force && command !== 'rotate') throw new Misuse('--force is only valid with rotate');
  if (values.internal && command !== 'clouds-yaml') throw new Misuse('--internal goes with clouds-yaml');
  const since = values.since === undefined ? 0 : cli.clock.now() - spanIn('--since', values.since);
  const limitMs = spanIn('--timeout', values.timeout);
  const isSure = values.yes;
  const access = await cli.connect({
    ...(kubeconfig === undefined ? {} : { kubeconfig }),
    ...(context === undefined ? {} : { context }),
  });
  const withNamespace = values['all-namespaces'];
  const namespace = withNamespace ? undefined : (values.namespace ?? access.namespace);
  if (command === 'uninstall') {
    if (words.length > 0)
      throw new Misuse(`uninstall is of a whole namespace; of one: kubectl delete ${words.join(' ')}`);
    return uninstall({ cli, client: access.client, namespace, isSure, limitMs });
  }
  if (command === 'leftovers') {
    return leftovers({ cli, client: access.client, namespace, words, format, isToGo: values.delete, isSure });
  }
  const { client } = access;
  if (command === 'ui') return ui(cli, client, where, port);
  if (command === 'version') return tellVersion(cli, client);
  if (command === 'bundle') {
    if (namespace === undefined) throw new Misuse('a bundle is of one namespace: -n NAMESPACE');
    const say = async (...said: readonly string[]): Promise<string> => {
      let text = '';
      const keep = (more: string): void => void (text += more);
      await run([...said, ...where], { ...cli, print: keep, complain: keep });
      return text;
    };
    return bundle({ cli, client, namespace, where, say });
  }
  const read = async (): Promise<Asked> => {
    const { all, doubts, heard } = await readWithDoubt(client, cli, namespace);
    const isAll = survey === undefined || all.length === 0 || words.length === 0;
    const entries = isAll ? all : [pick(cli.kinds, all, words)];
    const isFile = ['graph', 'clouds-yaml', 'backup'].includes(command) || format !== 'text';
    if (doubts !== told) (isFile ? cli.complain : cli.print)(doubts);
    told = doubts;
    return { entries, all, format, withNamespace, since, heard, cli, client };
  };
  let told = '';
  const asked = await read();
  if (asked.all.length === 0 && !values.watch) {
    const { says, code } = await whyEmpty(client, cli.kinds, namespace);
    if (format === 'json') cli.print(json({ items: [] }));
    cli.complain(`${plain(says)}\n`);
    return code;
  }
  if (survey !== undefined && (one === undefined || words.length === 0)) {
    const code = await survey(asked);
    return values.watch ? follow(read, asked) : code;
  }
  if (command === 'verify') {
    const code = await verify({ cli, client, all: asked.all, words, where, format, limitMs });
    if (code !== 0 && format === 'text') await surveys['why']?.(await read());
    return code;
  }
  if (command === 'clouds-yaml') return cloudsYaml({ cli, client, all: asked.all, words, isInternal: values.internal });
  if (command === 'backup') return backup({ cli, client, all: asked.all, words, where });
  if (command === 'rotate') return rotate(asked.all, words, cli, client, values.force);
  const entry = pick(cli.kinds, asked.all, words);
  if (command === 'adopt') return adopt(entry, cli, client, isSure);
  await one?.(entry, asked.all, format, cli, client);
  return command === 'why' || command === 'trace' ? exitCodeOf([entry]) : 0;
}

/** Tells of each change as it is seen, and ends when all is Ready. */
async function follow(read: () => Promise<Asked>, first: Asked): Promise<number> {
  const { clock, print } = first.cli;
  for (let before = first.entries; before.length === 0 || exitCodeOf(before) !== 0;) {
    await sleep(clock, 1000);
    const { entries, withNamespace } = await read();
    print(changesText(before, entries, clock.now(), withNamespace));
    before = entries;
  }
  return 0;
}

function spanIn(option: string, text: string): number {
  const [, count, unit = ''] = /^(\d{1,6})([smhd])$/.exec(text) ?? [];
  if (count === undefined) throw new Misuse(`${option} wants a span such as 90s, 30m, 1h or 2d, not '${text}'`);
  return Number(count) * ({ s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 }[unit] ?? 0);
}

/** The pages lie on the loopback of the operator's Pods: the API server is the way there, and asks who comes. */
async function ui(cli: Cli, client: KubeClient, where: readonly string[], port: string): Promise<number> {
  if (!/^\d{1,5}$/.test(port)) throw new Misuse(`--port wants a number, not '${port}'`);
  const lack = await lackOf(client, home);
  if (lack !== undefined) {
    const lines = [lack.about, ...lack.commands.map((line) => `  ${line}`)];
    cli.complain(plain(`${lines.join('\n')}\nthe pages of npm start are where that said, without this\n`));
    return 3;
  }
  const target = ['port-forward', `deployment/${home}`, `${port}:8081`];
  const url = `http://127.0.0.1:${port}`;
  const over = new AbortController();
  const ended = cli.kubectl([...where, '-n', home, ...target]).finally(() => over.abort());
  const opened = (async () => {
    while (!over.signal.aborted && !(await cli.answers(url))) await sleep(cli.clock, 300);
    if (over.signal.aborted) return;
    cli.print(
      `open ${url} and sign in with a token of an account that may list the resources:\n  kubectl create token NAME -n NAMESPACE\n`,
    );
  })();
  const [code] = await Promise.all([ended, opened]);
  return code === 0 ? 0 : 3;
}

/** 0 is said only of what is known to be Ready now. */
function exitCodeOf(entries: readonly Entry[]): number {
  const codes = entries.map(({ summary: { health, ready, stalled } }) => {
    if (stalled || health === 'failed' || health === 'actionRequired') return 2;
    return ready === 'True' && health !== 'unknown' ? 0 : 1;
  });
  return Math.max(0, ...codes);
}

function annotates(make: (now: number) => Record<string, string | null>, said: string): Command {
  return async ({ kind, cr, summary }, _, __, cli, client) => {
    await client.mergePatch(kind.type, refOf(cr), { metadata: { annotations: make(cli.clock.now()) } });
    cli.print(`${summary.kind}/${summary.name} ${said}\n`);
  };
}

function json(value: unknown): string {
  return `${JSON.stringify(value, undefined, 2)}\n`;
}
