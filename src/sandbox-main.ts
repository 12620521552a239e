/** The entry point of the sandbox, which `npm start` runs. It is not part of the production bundle. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, parseAllDocuments, stringify } from 'yaml';
import type { StoredResource } from './machines/engine/status/stored-status.ts';
import { apiVersionOf, Builtin, type KubeObject, type ResourceType } from './kube/object.ts';
import type { Clock } from './kube/clock.ts';
import { buildCrd } from './codegen/crd.ts';
import { kinds } from './machines/index.ts';
import { operatorConfigFromFlags, reportFatalError } from './flags.ts';
import { parseSandboxFlags, type SandboxFlags } from './sandbox-flags.ts';
import { faultDescriptions } from './sandbox/faults/fault-spec.ts';
import { LeaderElector } from './runtime/leader-election.ts';
import { runOperatorProcess } from './runtime/main.ts';
import { systemClock, systemRandom } from './runtime/system.ts';
import { startSandboxHttpServer } from './sandbox/http/server.ts';
import { DEMO_DELAYS } from './sandbox/nodes/delays.ts';
import { createPlayground } from './playground/playground.ts';
import { startSimulatedCluster, type SimulatedCluster } from './sandbox/cluster.ts';
import { createDryRunPatch, loopbackAuthenticator } from './web/access/access.ts';
import { mountWebUiAndApi } from './web/web.ts';

const namespace = 'openstack';
const ownNamespace = 'openstack-operator';
const samplesDir = join(import.meta.dirname, '..', 'samples');

try {
  const flags = parseSandboxFlags(process.argv.slice(2));
  if (flags.fault?.includes('help') === true) printFaultHelp();
  else process.exitCode = await runInSandbox(flags);
} catch (error) {
  process.exitCode = reportFatalError(error);
}

function printFaultHelp(): void {
  for (const [name, description] of Object.entries(faultDescriptions))
    process.stdout.write(`${name.padEnd(20)} ${description}\n`);
}

/**
 * Starts a simulated cluster and runs the operator against its API server on the loopback interface. Applies the
 * manifests and prints each state transition. Ctrl+C removes all temporary files.
 *
 * @returns The exit code of the process.
 */
async function runInSandbox(options: SandboxFlags): Promise<number> {
  const clock = systemClock;
  const startTime = clock.monotonic();
  const printLine = (line: string): void =>
    void process.stdout.write(`${formatSeconds(clock.monotonic() - startTime)}  ${line}\n`);
  const printProgress = options.quiet ? (): void => {} : printLine;
  const resources = readManifests((options.file ?? [samplesDir]).flatMap(listManifestFiles));
  const nodes = Array.from({ length: options.nodes }, (_, index) => ({
    name: `sandbox-node${index === 0 ? '' : `-${index + 1}`}`,
  }));
  const world = startSimulatedCluster({
    clock,
    random: systemRandom,
    delays: DEMO_DELAYS,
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
        kinds,
        settings: operatorConfigFromFlags(options),
        workers: options.workers,
        httpPort: options.httpPort,
        kubeconfig,
        identity: 'sandbox',
        namespace: undefined,
        ownNamespace,
        leaderElect: false,
        httpHost: '127.0.0.1',
        logLevel: options.quiet ? 'error' : 'warn',
        logFormat: 'text',
        signal: shutdown.signal,
        // The web UI needs no authentication, because it listens only on loopback and the sandbox holds no real
        // secrets.
        webUi: {
          mount: (app, view, client) =>
            mountWebUiAndApi(app, {
              view,
              clock,
              authenticate: loopbackAuthenticator,
              dryRunFor: () => createDryRunPatch(client),
              epoch: createEpoch(clock),
              extension: createPlayground(world),
            }),
        },
        // Transitions to Degraded are not printed, because the operator already logs them as warnings.
        onTransition: (cr, { from, to, reason }) => {
          if (to !== 'Degraded') printProgress(`${cr.kind}/${cr.metadata.name}  ${from} → ${to}: ${reason}`);
        },
        onListening: (url) => {
          printLine(`Web UI: ${url}`);
          printProgress('All delays are simulated and much shorter than on a real cluster.');
          applyAll(world, manifests, printProgress).then(
            () =>
              onAllReady(world, manifests, () => {
                const count = kinds.flatMap(({ type }) => world.api.store.list(type)).length;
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

/**
 * Returns example commands for the user to paste into another terminal. They have no timestamp prefix, so whole lines
 * can be copied.
 */
function usageHint(kubeconfig: string): string {
  const bin = join(import.meta.dirname, '..', 'bin');
  const plugin = existsSync(join(bin, 'kubectl-openstack'))
    ? [`export PATH="${bin}:$PATH"`, `kubectl openstack status -n ${namespace}`]
    : [];
  const commands = [`export KUBECONFIG=${kubeconfig}`, `kubectl get openstack -n ${namespace}`, ...plugin];
  return `\nTo inspect the cluster, run these commands in another terminal:\n\n${commands.map((command) => `  ${command}\n`).join('')}\n`;
}

/**
 * Renews the leader Lease so that the CLI can detect the running operator. Losing the Lease does not stop the sandbox
 * operator, because a developer's machine may sleep for hours.
 */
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

/** Creates the namespaces and CRDs and injects the initial faults. Returns the manifests to apply. */
async function prepareCluster(
  world: SimulatedCluster,
  options: SandboxFlags,
  resources: readonly KubeObject[],
): Promise<TypedManifest[]> {
  const admin = world.client({ manager: 'kubectl' });
  for (const name of [namespace, ownNamespace]) {
    await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  }
  for (const kind of kinds) await admin.create(Builtin.CustomResourceDefinition, buildCrd(kind));
  const manifests = resources.map((resource) => resolveManifestType(resource));
  options.fault?.forEach((fault) => world.faults.inject(fault));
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

/** Calls `callback` once, when all custom resources in `manifests` are Ready for the first time. */
function onAllReady(world: SimulatedCluster, manifests: readonly TypedManifest[], callback: () => void): void {
  const isReady = ({ type, object: { metadata } }: TypedManifest): boolean => {
    const live: StoredResource | undefined = world.api.find(type, {
      namespace: metadata.namespace ?? namespace,
      name: metadata.name,
    });
    const { conditions = [] } = live?.status ?? {};
    return conditions.some(({ type: name, status }) => name === 'Ready' && status === 'True');
  };
  const crs = manifests.filter(({ type }) => type.group !== '');
  const unsubscribe = world.api.store.subscribe(undefined, () => {
    if (!crs.every(isReady)) return;
    unsubscribe();
    // Wait briefly, so that the last Ready transition is printed before `callback` runs.
    systemClock.after(50, callback);
  });
}

/** Returns an ID that distinguishes this process from earlier or later processes on the same port. */
function createEpoch(clock: Clock): string {
  return clock.now().toString(36);
}

/** Returns a kubeconfig for the simulated API server. It contains no credentials. */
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

/**
 * Expands a path to manifest files. A directory expands to the resources in its kustomization.yaml. Without that file,
 * it expands to all of its YAML files.
 */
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

function resolveManifestType(object: KubeObject): TypedManifest {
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
