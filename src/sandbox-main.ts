import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { apiVersionOf, Builtin, type KubeObject, type ResourceType } from './kube/object.ts';
import type { Clock } from './kube/ports.ts';
import { buildCrd } from './machines/engine/documents/crd.ts';
import type { KindDefinition } from './machines/engine/kind.ts';
import type { OperatorConfig } from './machines/engine/scope.ts';
import { LeaderElector } from './runtime/lease.ts';
import { runOperatorProcess } from './runtime/main.ts';
import { systemClock, systemRandom } from './runtime/system.ts';
import { startSandboxHttpServer } from './sandbox/http/server.ts';
import { startSimulatedCluster, type SimulatedCluster } from './sandbox/world.ts';
import { createDryRunPatch, loopbackAuthenticator } from './web/access/access.ts';
import { findDiagramDirectory } from './web/diagrams.ts';
import { mountWebUiAndApi } from './web/web.ts';

export interface SandboxOptions {
  readonly kinds: readonly KindDefinition[];
  readonly settings: OperatorConfig;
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
export async function runInSandbox(options: SandboxOptions): Promise<number> {
  const clock = systemClock;
  const startTime = clock.monotonic();
  const printLine = (line: string): void =>
    void process.stdout.write(`${formatSeconds(clock.monotonic() - startTime)}  ${line}\n`);
  const printProgress = options.quiet ? (): void => {} : printLine;
  const resources = readManifests((options.files.length > 0 ? options.files : [samplesDir]).flatMap(listManifestFiles));
  const nodes = Array.from({ length: options.nodes }, (_, index) => ({
    name: `sandbox-node${index === 0 ? '' : `-${index + 1}`}`,
  }));
  const world = startSimulatedCluster({
    clock,
    random: systemRandom,
    delays: 'real-looking',
    speed: () => options.speed,
    nodes,
  });
  let hasApplyFailed = false;
  const tempDir = mkdtempSync(join(tmpdir(), 'openstack-sandbox-'));
  try {
    const api = await startSandboxHttpServer({ world, port: options.apiPort });
    try {
      const kubeconfig = join(tempDir, 'kubeconfig');
      writeFileSync(kubeconfig, renderKubeconfig(api.url), { mode: 0o600 });
      printLine(`Started a simulated Kubernetes cluster at ${api.url} (local access only)`);
      process.stdout.write(usageHint(kubeconfig));
      const manifests = await prepareCluster(world, options, resources);
      const shutdown = new AbortController();
      const heartbeat = renewOperatorLease(world, shutdown.signal);
      const code = await runOperatorProcess({
        ...options,
        kubeconfig,
        identity: 'sandbox',
        namespace: undefined,
        ownNamespace,
        leaderElect: false,
        httpHost: '127.0.0.1',
        logLevel: options.quiet ? 'error' : 'warn',
        logFormat: 'text',
        signal: shutdown.signal,
        // Only this machine can come here, and there is nothing on it to steal.
        webUi: {
          mount: (app, view, client) =>
            mountWebUiAndApi(app, {
              view,
              clock,
              authenticate: loopbackAuthenticator,
              dryRunFor: () => createDryRunPatch(client),
              epoch: createEpoch(clock),
              folder: findDiagramDirectory(),
            }),
        },
        // The log has warned of an outage, as of everything that fails.
        onTransition: (cr, { from, to, why }) => {
          if (to !== 'Degraded') printProgress(`${cr.kind}/${cr.metadata.name}  ${from} → ${to}: ${why}`);
        },
        onListening: (url) => {
          printLine(`Web UI: ${url}`);
          applyAll(world, manifests, printProgress).then(
            () =>
              onAllReady(world, manifests, () => {
                const count = options.kinds.flatMap(({ type }) => world.api.store.list(type)).length;
                printProgress(
                  `${count === 1 ? 'The resource is' : `All ${count} resources are`} Ready${options.once ? '' : '. Press Ctrl+C to stop the sandbox.'}`,
                );
                world.faults.warnings.forEach(printProgress);
                if (options.once) shutdown.abort();
              }),
            (error: unknown) => {
              process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
              hasApplyFailed = true;
              shutdown.abort();
            },
          );
        },
      });
      shutdown.abort();
      await heartbeat;
      return hasApplyFailed ? 1 : code;
    } finally {
      await api.close();
    }
  } finally {
    world.stop();
    rmSync(tempDir, { recursive: true, force: true });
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
async function renewOperatorLease(world: SimulatedCluster, signal: AbortSignal): Promise<void> {
  const noop = (): void => {};
  const elector = new LeaderElector({
    client: world.client(),
    clock: systemClock,
    random: systemRandom,
    namespace: ownNamespace,
    name: ownNamespace,
    identity: 'sandbox',
    onStartedLeading: noop,
    onStoppedLeading: noop,
    onError: noop,
  });
  while (!signal.aborted) await elector.run(signal);
}

interface TypedManifest {
  readonly type: ResourceType;
  readonly object: KubeObject;
}

/** Namespaces, CRDs and the faults to begin with; resolves to what is to be applied. */
async function prepareCluster(
  world: SimulatedCluster,
  options: SandboxOptions,
  resources: readonly KubeObject[],
): Promise<TypedManifest[]> {
  const admin = world.client({ manager: 'kubectl' });
  for (const name of [namespace, ownNamespace]) {
    await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  }
  for (const kind of options.kinds) await admin.create(Builtin.CustomResourceDefinition, buildCrd(kind));
  const manifests = resources.map((resource) => resolveManifestType(options.kinds, resource));
  options.faults.forEach((fault) => world.faults.inject(fault));
  return manifests;
}

async function applyAll(
  world: SimulatedCluster,
  manifests: readonly TypedManifest[],
  printProgress: (line: string) => void,
): Promise<void> {
  const admin = world.client({ manager: 'kubectl' });
  for (const { type, object } of manifests) {
    await admin.apply(type, object);
    printProgress(`${object.kind}/${object.metadata.name}  applied`);
  }
}

/** Calls `then` once, when all of them are Ready for the first time. */
function onAllReady(world: SimulatedCluster, manifests: readonly TypedManifest[], callback: () => void): void {
  const isReady = ({ type, object: { metadata } }: TypedManifest): boolean => {
    const live = world.api.find(type, { namespace: metadata.namespace ?? namespace, name: metadata.name });
    const { conditions = [] } = (live?.['status'] ?? {}) as { conditions?: { type: string; status: string }[] };
    return conditions.some(({ type: name, status }) => name === 'Ready' && status === 'True');
  };
  const crs = manifests.filter(({ type }) => type.group !== '');
  const unsubscribe = world.api.store.subscribe(undefined, () => {
    if (!crs.every(isReady)) return;
    unsubscribe();
    // The transition that made the last one Ready is told first.
    systemClock.after(50, callback);
  });
}

/** Tells this process from one before or after it on the same port. */
function createEpoch(clock: Clock): string {
  return clock.now().toString(36);
}

/** For kubectl; there is nothing secret in it. */
function renderKubeconfig(server: string): string {
  return stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'sandbox', cluster: { server } }],
    users: [{ name: 'sandbox', user: {} }],
    contexts: [{ name: 'sandbox', context: { cluster: 'sandbox', user: 'sandbox', namespace } }],
    'current-context': 'sandbox',
  });
}

const samplesDir = join(import.meta.dirname, '..', 'samples');

/** As kubectl takes a path: of a folder what its kustomization lists, without one every YAML in it. */
function listManifestFiles(path: string): string[] {
  if (!existsSync(path)) throw new Error(`--file: ${path} does not exist (working directory: ${process.cwd()})`);
  if (!statSync(path).isDirectory()) return [path];
  const kustomizationPath = join(path, 'kustomization.yaml');
  if (!existsSync(kustomizationPath)) {
    const names = readdirSync(path).filter((name) => /\.ya?ml$/.test(name));
    return names.sort().map((name) => join(path, name));
  }
  const {
    apiVersion: _,
    kind: __,
    resources = [],
    ...unsupportedFields
  } = parse(readFileSync(kustomizationPath, 'utf8')) as Kustomization;
  const [unsupportedField] = Object.keys(unsupportedFields);
  if (unsupportedField !== undefined)
    throw new Error(
      `${kustomizationPath}: the sandbox does not support the Kustomize field '${unsupportedField}'. Use only 'resources'`,
    );
  return resources.flatMap((resource) => listManifestFiles(join(path, resource)));
}

interface Kustomization {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly resources?: readonly string[];
}

function readManifests(files: readonly string[]): KubeObject[] {
  return files.flatMap((file) =>
    parseAllDocuments(readFileSync(file, 'utf8'), { logLevel: 'error' }).flatMap((document) => {
      const [parseError] = document.errors;
      if (parseError !== undefined) throw new Error(`${file}: ${parseError.message}`);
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

function resolveManifestType(kinds: readonly KindDefinition[], object: KubeObject): TypedManifest {
  const types = [...kinds.map((kind) => kind.type), ...Object.values<ResourceType>(Builtin)];
  const type = types.find(
    (candidate) => candidate.kind === object.kind && apiVersionOf(candidate) === object.apiVersion,
  );
  if (type === undefined) {
    const supportedKinds = types.map((candidate) => `${candidate.kind} (${apiVersionOf(candidate)})`).join(', ');
    throw new Error(
      `${object.kind}/${object.metadata.name}: the sandbox does not support the kind ${object.kind} in ${object.apiVersion}. Supported kinds: ${supportedKinds}`,
    );
  }
  const metadata = type.namespaced
    ? { ...object.metadata, namespace: object.metadata.namespace ?? namespace }
    : object.metadata;
  return { type, object: { ...object, metadata } };
}

function formatSeconds(ms: number): string {
  return `${(ms / 1000).toFixed(1).padStart(6)} s`;
}
