import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { apiVersionOf, Builtin, type KubeObject, type ResourceType } from './kube/object.ts';
import type { Clock } from './kube/ports.ts';
import { crdFor } from './machines/engine/documents/crd.ts';
import type { Kind } from './machines/engine/kind.ts';
import type { Settings } from './machines/engine/scope.ts';
import { LeaderElector } from './runtime/lease.ts';
import { runInCluster } from './runtime/main.ts';
import { systemClock, systemRandom } from './runtime/system.ts';
import { startHttp } from './sandbox/http/server.ts';
import { startWorld, type World } from './sandbox/world.ts';
import { dryRunBy, everybody } from './web/access/access.ts';
import { diagramFolder } from './web/diagrams.ts';
import { mountWeb } from './web/web.ts';

export interface SandboxRun {
  readonly kinds: readonly Kind[];
  readonly settings: Settings;
  readonly workers: number;
  /** YAML to apply instead of the folder samples: files and folders. */
  readonly files: readonly string[];
  /** Ends when everything is Ready. */
  readonly once: boolean;
  readonly quiet: boolean;
  /** Of the simulated API; 0: any that is free. */
  readonly apiPort: number;
  /** Of the operator's own pages; 0: any that is free. */
  readonly httpPort: number;
  /** How many times faster than real-looking the nodes are. */
  readonly speed: number;
  readonly nodes: number;
  /** Faults to begin with. */
  readonly faults: readonly string[];
}

const namespace = 'openstack';
const ownNamespace = 'openstack-operator';

/**
 * A simulated cluster with an API on loopback, and the operator beside it, which knows it as any other cluster. Applies
 * the files and tells what happens. Ctrl-C leaves nothing.
 */
export async function runInSandbox(options: SandboxRun): Promise<number> {
  const clock = systemClock;
  const begun = clock.monotonic();
  const tell = (line: string): void => void process.stdout.write(`${seconds(clock.monotonic() - begun)}  ${line}\n`);
  const say = options.quiet ? (): void => {} : tell;
  const resources = read((options.files.length > 0 ? options.files : [samples]).flatMap(filesIn));
  const nodes = Array.from({ length: options.nodes }, (_, at) => ({
    name: `sandbox-node${at === 0 ? '' : `-${at + 1}`}`,
  }));
  const world = startWorld({ clock, random: systemRandom, delays: 'real-looking', speed: () => options.speed, nodes });
  let refused = false;
  const folder = mkdtempSync(join(tmpdir(), 'openstack-sandbox-'));
  try {
    const api = await startHttp({ world, port: options.apiPort });
    try {
      const kubeconfig = join(folder, 'kubeconfig');
      writeFileSync(kubeconfig, kubeconfigFor(api.url), { mode: 0o600 });
      tell(`Started a simulated Kubernetes cluster at ${api.url} (local access only)`);
      process.stdout.write(usageHint(kubeconfig));
      const wanted = await furnish(world, options, resources);
      const done = new AbortController();
      const life = showLife(world, done.signal);
      const code = await runInCluster({
        ...options,
        kubeconfig,
        identity: 'sandbox',
        namespace: undefined,
        ownNamespace,
        leaderElect: false,
        httpHost: '127.0.0.1',
        logLevel: options.quiet ? 'error' : 'warn',
        logFormat: 'text',
        signal: done.signal,
        // Only this machine can come here, and there is nothing on it to steal.
        pages: {
          mount: (app, view, client) =>
            mountWeb(app, {
              view,
              clock,
              access: everybody,
              dryRunFor: () => dryRunBy(client),
              epoch: epochFor(clock),
              folder: diagramFolder(),
            }),
        },
        // The log has warned of an outage, as of everything that fails.
        onPassage: (cr, { from, to, why }) => {
          if (to !== 'Degraded') say(`${cr.kind}/${cr.metadata.name}  ${from} → ${to}: ${why}`);
        },
        onUp: (url) => {
          tell(`Web UI: ${url}`);
          applyAll(world, wanted, say).then(
            () =>
              whenReady(world, wanted, () => {
                const count = options.kinds.flatMap(({ type }) => world.api.store.list(type)).length;
                say(
                  `${count === 1 ? 'The resource is' : `All ${count} resources are`} Ready${options.once ? '' : '. Press Ctrl+C to stop the sandbox.'}`,
                );
                world.faults.warnings.forEach(say);
                if (options.once) done.abort();
              }),
            (error: unknown) => {
              process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
              refused = true;
              done.abort();
            },
          );
        },
      });
      done.abort();
      await life;
      return refused ? 1 : code;
    } finally {
      await api.close();
    }
  } finally {
    world.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Commands to paste into another terminal. They have no timestamp prefix, so whole lines can be copied. */
function usageHint(kubeconfig: string): string {
  const bin = join(import.meta.dirname, '..', 'bin');
  const plugin = existsSync(join(bin, 'kubectl-openstack'))
    ? [`export PATH="${bin}:$PATH"`, `kubectl openstack status -n ${namespace}`]
    : [];
  const commands = [`export KUBECONFIG=${kubeconfig}`, `kubectl get openstack -n ${namespace}`, ...plugin];
  return `\nTo inspect the cluster, run these commands in another terminal:\n\n${commands.map((command) => `  ${command}\n`).join('')}\n`;
}

/** A Lease, by which who asks knows that the operator is there. Nothing hangs on it: a computer may sleep for a night. */
async function showLife(world: World, signal: AbortSignal): Promise<void> {
  const nothing = (): void => {};
  const elector = new LeaderElector({
    client: world.client(),
    clock: systemClock,
    random: systemRandom,
    namespace: ownNamespace,
    name: ownNamespace,
    identity: 'sandbox',
    onGained: nothing,
    onLost: nothing,
    onError: nothing,
  });
  while (!signal.aborted) await elector.run(signal);
}

interface Wanted {
  readonly type: ResourceType;
  readonly object: KubeObject;
}

/** Namespaces, CRDs and the faults to begin with; resolves to what is to be applied. */
async function furnish(world: World, options: SandboxRun, resources: readonly KubeObject[]): Promise<Wanted[]> {
  const admin = world.client({ manager: 'kubectl' });
  for (const name of [namespace, ownNamespace]) {
    await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  }
  for (const kind of options.kinds) await admin.create(Builtin.CustomResourceDefinition, crdFor(kind));
  const wanted = resources.map((resource) => typed(options.kinds, resource));
  options.faults.forEach((fault) => world.faults.begin(fault));
  return wanted;
}

async function applyAll(world: World, wanted: readonly Wanted[], say: (line: string) => void): Promise<void> {
  const admin = world.client({ manager: 'kubectl' });
  for (const { type, object } of wanted) {
    await admin.apply(type, object);
    say(`${object.kind}/${object.metadata.name}  applied`);
  }
}

/** Calls `then` once, when all of them are Ready for the first time. */
function whenReady(world: World, wanted: readonly Wanted[], then: () => void): void {
  const isReady = ({ type, object: { metadata } }: Wanted): boolean => {
    const live = world.api.find(type, { namespace: metadata.namespace ?? namespace, name: metadata.name });
    const { conditions = [] } = (live?.['status'] ?? {}) as { conditions?: { type: string; status: string }[] };
    return conditions.some(({ type: name, status }) => name === 'Ready' && status === 'True');
  };
  const crs = wanted.filter(({ type }) => type.group !== '');
  const end = world.api.store.subscribe(undefined, () => {
    if (!crs.every(isReady)) return;
    end();
    // The transition that made the last one Ready is told first.
    systemClock.after(50, then);
  });
}

/** Tells this process from one before or after it on the same port. */
function epochFor(clock: Clock): string {
  return clock.now().toString(36);
}

/** For kubectl; there is nothing secret in it. */
function kubeconfigFor(server: string): string {
  return stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'sandbox', cluster: { server } }],
    users: [{ name: 'sandbox', user: {} }],
    contexts: [{ name: 'sandbox', context: { cluster: 'sandbox', user: 'sandbox', namespace } }],
    'current-context': 'sandbox',
  });
}

const samples = join(import.meta.dirname, '..', 'samples');

/** As kubectl takes a path: of a folder what its kustomization lists, without one every YAML in it. */
function filesIn(path: string): string[] {
  if (!existsSync(path)) throw new Error(`--file: ${path} does not exist (working directory: ${process.cwd()})`);
  if (!statSync(path).isDirectory()) return [path];
  const list = join(path, 'kustomization.yaml');
  if (!existsSync(list)) {
    const names = readdirSync(path).filter((name) => /\.ya?ml$/.test(name));
    return names.sort().map((name) => join(path, name));
  }
  const { apiVersion: _, kind: __, resources = [], ...others } = parse(readFileSync(list, 'utf8')) as Kustomization;
  const [other] = Object.keys(others);
  if (other !== undefined)
    throw new Error(`${list}: the sandbox does not support the Kustomize field '${other}'. Use only 'resources'`);
  return resources.flatMap((resource) => filesIn(join(path, resource)));
}

interface Kustomization {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly resources?: readonly string[];
}

function read(files: readonly string[]): KubeObject[] {
  return files.flatMap((file) =>
    parseAllDocuments(readFileSync(file, 'utf8'), { logLevel: 'error' }).flatMap((document) => {
      const [problem] = document.errors;
      if (problem !== undefined) throw new Error(`${file}: ${problem.message}`);
      const object: unknown = document.toJS({ maxAliasCount: 100 });
      if (object === null) return [];
      const { kind, items, metadata } = object as Partial<KubeObject> & { items?: readonly KubeObject[] };
      if (kind !== 'List' && (kind === undefined || metadata?.name === undefined))
        throw new Error(
          `${file}: not a Kubernetes manifest. Each object must have apiVersion, kind and metadata.name. See samples/ for examples`,
        );
      return kind === 'List' ? (items ?? []) : [object as KubeObject];
    }),
  );
}

function typed(kinds: readonly Kind[], object: KubeObject): Wanted {
  const types = [...kinds.map((kind) => kind.type), ...Object.values<ResourceType>(Builtin)];
  const type = types.find((one) => one.kind === object.kind && apiVersionOf(one) === object.apiVersion);
  if (type === undefined) {
    const known = types.map((one) => `${one.kind} (${apiVersionOf(one)})`).join(', ');
    throw new Error(
      `${object.kind}/${object.metadata.name}: the sandbox does not support the kind ${object.kind} in ${object.apiVersion}. Supported kinds: ${known}`,
    );
  }
  const metadata = type.namespaced
    ? { ...object.metadata, namespace: object.metadata.namespace ?? namespace }
    : object.metadata;
  return { type, object: { ...object, metadata } };
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1).padStart(6)} s`;
}
