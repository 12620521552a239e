import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { createLogReader } from '../runtime/client/pod-log.ts';
import type { StoredResource } from '../machines/engine/status/stored-status.ts';
import { apiVersionOf, Builtin, type KubeObject, type ResourceType } from '../kube/object.ts';
import type { Clock } from '../kube/clock.ts';
import { buildCrd } from '../codegen/crd.ts';
import { leaderInfoAnnotation } from '../runtime/leader-info.ts';
import { LeaderElector } from '../runtime/leader-election.ts';
import { runOperator } from '../runtime/main.ts';
import { systemClock, systemRandom } from '../runtime/system.ts';
import { startSandboxHttpServer } from '../sandbox/http/server.ts';
import { DEMO_DELAYS } from '../sandbox/nodes/delays.ts';
import { startSimulatedCluster, type SimulatedCluster } from '../sandbox/cluster.ts';
import { createDryRunPatch, loopbackAuthenticator } from '../web/access/access.ts';
import { createPlan } from '../plan/plan.ts';
import { mountWebUiAndApi, type WebUiExtension } from '../web/web.ts';
import type { KindDefinition } from '../machines/engine/kind.ts';
import { getOperatorOf, type OperatorConfig } from '../machines/engine/operator-definition.ts';

export interface SandboxOptions {
  readonly kinds: readonly KindDefinition[];
  /** The objects to apply after the operator has started. */
  readonly manifests: readonly KubeObject[];
  /** The namespace of manifests that name none. Defaults to `default`. */
  readonly namespace?: string;
  /** Defaults to the settings in the definition of the operator. */
  readonly settings?: OperatorConfig;
  readonly workers?: number;
  /** The number of simulated nodes. Defaults to 1. */
  readonly nodes?: number;
  /** Runs the simulated nodes faster by this factor. */
  readonly speed?: number;
  /** The faults to inject at the start, as `name[:target]`. */
  readonly fault?: readonly string[];
  /** The ports of the Kubernetes API and of the web UI. Each defaults to a free port. */
  readonly apiPort?: number;
  readonly httpPort?: number;
  /** Stops the sandbox when all custom resources are Ready. */
  readonly once?: boolean;
  /** Prints no progress messages. */
  readonly quiet?: boolean;
  /** Additional example commands to print at the start. */
  readonly commands?: readonly string[];
  /** Creates an additional page of the web UI. */
  readonly createExtension?: (world: SimulatedCluster) => WebUiExtension;
}

/**
 * Starts a simulated cluster and runs the operator against its API server on the loopback interface. Applies the
 * manifests and prints each state transition. Ctrl+C removes all temporary files.
 *
 * @returns The exit code of the process.
 */
export async function runSandbox(options: SandboxOptions): Promise<number> {
  const { kinds, namespace = 'default', nodes: nodeCount = 1, speed = 1, commands = [] } = options;
  const operator = getOperatorOf(kinds);
  const category = operator.application.toLowerCase();
  const clock = systemClock;
  const startTime = clock.monotonic();
  const printLine = (line: string): void =>
    void process.stdout.write(`${formatSeconds(clock.monotonic() - startTime)}  ${line}\n`);
  const printProgress = options.quiet ? (): void => {} : printLine;
  const nodes = Array.from({ length: nodeCount }, (_, index) => ({
    name: `sandbox-node${index === 0 ? '' : `-${index + 1}`}`,
  }));
  const world = startSimulatedCluster({
    clock,
    random: systemRandom,
    delays: DEMO_DELAYS,
    speed: () => speed,
    nodes,
  });
  let hasApplyFailed = false;
  const tempDir = mkdtempSync(join(tmpdir(), `${category}-sandbox-`));
  try {
    const api = await startSandboxHttpServer({ world, port: options.apiPort ?? 0 });
    try {
      const kubeconfig = join(tempDir, 'kubeconfig');
      writeFileSync(kubeconfig, renderKubeconfig(api.url, namespace), { mode: 0o600 });
      printLine(`Started a simulated Kubernetes cluster at ${api.url} (local access only)`);
      process.stdout.write(
        usageHint([`export KUBECONFIG=${kubeconfig}`, `kubectl get ${category} -n ${namespace}`, ...commands]),
      );
      const manifests = await prepareCluster(world, options, namespace);
      const shutdown = new AbortController();
      const settings = options.settings ?? operator.settings;
      const annotations = leaderInfoAnnotation(operator, { identity: 'sandbox', settings });
      const heartbeat = renewOperatorLease(world, operator.name, annotations, shutdown.signal);
      const code = await runOperator({
        kinds,
        settings,
        ...(options.workers !== undefined && { workers: options.workers }),
        httpPort: options.httpPort ?? 0,
        kubeconfig,
        identity: 'sandbox',
        ownNamespace: operator.name,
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
              planner: createPlan,
              logReaderFor: () => createLogReader(client.access),
              dryRunFor: () => createDryRunPatch(client),
              epoch: createEpoch(clock),
              extension: options.createExtension?.(world),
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
function usageHint(commands: readonly string[]): string {
  return `\nTo inspect the cluster, run these commands in another terminal:\n\n${commands.map((command) => `  ${command}\n`).join('')}\n`;
}

/**
 * Renews the leader Lease so that the CLI can detect the running operator. Losing the Lease does not stop the sandbox
 * operator, because a developer's machine may sleep for hours.
 */
async function renewOperatorLease(
  world: SimulatedCluster,
  name: string,
  annotations: Record<string, string>,
  signal: AbortSignal,
): Promise<void> {
  const noop = (): void => {};
  const elector = new LeaderElector({
    client: world.client({ manager: name }),
    clock: systemClock,
    random: systemRandom,
    namespace: name,
    name,
    identity: 'sandbox',
    annotations,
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
  { kinds, manifests: resources, fault: faults = [] }: SandboxOptions,
  namespace: string,
): Promise<TypedManifest[]> {
  const admin = world.client({ manager: 'kubectl' });
  for (const name of new Set([namespace, getOperatorOf(kinds).name])) {
    if (world.api.find(Builtin.Namespace, { name }) === undefined)
      await admin.create(Builtin.Namespace, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
  }
  for (const kind of kinds) await admin.create(Builtin.CustomResourceDefinition, buildCrd(kind));
  const manifests = resources.map((resource) => resolveManifestType(kinds, namespace, resource));
  faults.forEach((fault) => world.faults.inject(fault));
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
      namespace: metadata.namespace ?? '',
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
function renderKubeconfig(server: string, namespace: string): string {
  return stringify({
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'sandbox', cluster: { server } }],
    users: [{ name: 'sandbox', user: {} }],
    contexts: [{ name: 'sandbox', context: { cluster: 'sandbox', user: 'sandbox', namespace } }],
    'current-context': 'sandbox',
  });
}

function resolveManifestType(kinds: readonly KindDefinition[], namespace: string, object: KubeObject): TypedManifest {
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
