import { listOutages } from '../support/runs.ts';
import { createTestCli } from '../support/cli.ts';
import { runCli } from '../../src/tools/cli/run.ts';
import { Builtin, ofType, type Pod, type KubeObject } from '../../src/kube/object.ts';
import type { NotReadyCause, CustomResourceStatus } from '../../src/machines/engine/status/stored-status.ts';
import { kinds } from '../../src/machines/index.ts';
import { createLogger } from '../../src/runtime/server/log.ts';
import { crdTablePrinter } from '../../src/tools/sandbox/http/tables/table-custom.ts';
import type { SimulatedCluster } from '../../src/tools/sandbox/cluster.ts';
import { toComponentTarget } from '../../src/tools/sandbox/faults/pod-faults.ts';
import { loopbackAuthenticator } from '../../src/tools/web/access/access.ts';
import { faultCatalog } from '../faults/catalog.ts';
import { conditionOf, isReady, namespace, createTestCluster, type TestCluster } from '../support/test-cluster.ts';
import { startTestWebServer } from '../support/web-server.ts';
import type { FaultTestCase } from './cases.ts';

/**
 * Everything that users can see about one custom resource: its status, kubectl output, web page, Events, logs and
 * metrics.
 */
export interface DiagnosticOutput {
  /** The `kubectl get` output, keyed by column name. */
  readonly columns: Readonly<Record<string, unknown>>;
  readonly cause: NotReadyCause | undefined;
  /** Outages that were active at any time since `startCapture`. */
  readonly outages: ReturnType<typeof listOutages>;
  readonly ready: string;
  readonly available: string;
  /**
   * The output of `kubectl openstack why`. `whyAll`, `whyControlPlane`, `status` and `history` also hold output of the
   * kubectl plugin.
   */
  readonly why: string;
  readonly whyAll: string;
  readonly whyControlPlane: string;
  readonly status: string;
  readonly history: string;
  /** The text of the Timeline tab, which shows the current status and the past outages. */
  readonly page: string;
  /** Events and log entries since `startCapture`, oldest first. */
  readonly events: readonly LogEntry[];
  readonly log: readonly LogEntry[];
  /** The transitions that the metrics counted, in the form `Keystone Ready Degraded`. */
  readonly transitions: readonly string[];
}

export interface LogEntry {
  readonly time: string;
  readonly level: string;
  readonly msg: string;
  readonly kind?: string;
  readonly namespace?: string;
  readonly name?: string;
}

export type DiagnosticsHarness = Awaited<ReturnType<typeof startDiagnosticsHarness>>;

/**
 * Creates a simulated control plane with an operator. The returned harness collects what users would see in kubectl,
 * the web UI, Events, logs and metrics.
 */
export async function startDiagnosticsHarness() {
  const nodes = ['one', 'two', 'three'].map((name) => ({ name }));
  const cloud = await createTestCluster({ nodes, delays: 'realistic' });
  const { clock, world } = cloud;
  let lines: LogEntry[] = [];
  let transitions: string[] = [];
  const destination = { write: (line: string) => void lines.push(JSON.parse(line) as LogEntry) };
  const operator = await cloud.start({
    log: createLogger({ clock, destination }),
    hooks: { onTransition: (...transition) => void transitions.push(transition.join(' ')) },
  });
  const pages = await startTestWebServer(cloud, operator.view, loopbackAuthenticator);
  await cloud.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });

  const resources = (): KubeObject[] => kinds.flatMap(({ type }) => world.api.store.list(type));
  const isAllReady = (): boolean => resources().length > 9 && resources().every(isReady);
  const captureCliOutput = async (...args: string[]): Promise<string> => {
    let text = '';
    const print = (chunk: string): void => void (text += chunk);
    await runCli(args, createTestCli({ client: cloud.admin, clock, namespace }, print));
    return text;
  };
  const printerColumns = (cr: KubeObject): DiagnosticOutput['columns'] => {
    const type = cloud.typeOf(cr.kind);
    const definition = world.api.get(Builtin.CustomResourceDefinition, { name: `${type.plural}.${type.group}` });
    const { columns } = crdTablePrinter(definition);
    return Object.fromEntries(columns.map(({ name, cell }) => [name, cell(cr, clock.now())]));
  };
  let captureStart = clock.now();

  return {
    cloud,
    resources,
    isAllReady,
    /** Discards earlier output, so that `collectDiagnostics` returns only what happens from now on. */
    startCapture: (): void => {
      [lines, transitions, captureStart] = [[], [], clock.now()];
    },
    collectDiagnostics: async (kind: string): Promise<DiagnosticOutput> => {
      const cr = getResourceByKind(cloud, kind);
      const { name, uid } = cr.metadata;
      const { cause } = cr['status'] as CustomResourceStatus;
      const events = world.api.store.list(Builtin.Event) as Event[];
      return {
        columns: printerColumns(cr),
        cause,
        outages: listOutages(cr).filter(({ endTime }) => endTime === undefined || Date.parse(endTime) >= captureStart),
        ready: conditionOf(cr, 'Ready')?.status ?? 'Unknown',
        available: conditionOf(cr, 'Available')?.status ?? 'Unknown',
        why: await captureCliOutput('why', `${kind}/${name}`),
        whyAll: await captureCliOutput('why'),
        whyControlPlane: await captureCliOutput('why', 'OpenStackControlPlane/cloud'),
        status: await captureCliOutput('status', '-o', 'wide'),
        history: await captureCliOutput('history', `${kind}/${name}`, '-o', 'wide'),
        page: plainText((await pages.request(`/resources/${kind}/${namespace}/${name}/timeline`)).text),
        events: events
          .filter(({ regarding }) => regarding?.uid === uid)
          .map(({ type, note, eventTime, series }) => ({
            time: series?.lastObservedTime ?? eventTime,
            level: type,
            msg: note,
          }))
          .filter(({ time }) => Date.parse(time) >= captureStart)
          .sort((a, b) => a.time.localeCompare(b.time)),
        log: lines.filter((line) => line.kind === kind && line.namespace === namespace && line.name === name),
        transitions,
      };
    },
    close: async () => {
      operator.kill();
      await pages.close();
    },
  };
}

interface Event extends KubeObject {
  readonly type: string;
  readonly note: string;
  readonly eventTime: string;
  readonly series?: { readonly lastObservedTime: string };
  readonly regarding?: { readonly uid?: string };
}

/** Returns the custom resource of a kind in the test control plane. Throws if it does not exist. */
export function getResourceByKind(cloud: TestCluster, kind: string): KubeObject {
  const names: Readonly<Record<string, string>> = { OpenStackControlPlane: 'cloud', OVNNetwork: 'cloud-ovn' };
  const found = cloud.cr(kind, names[kind] ?? `cloud-${kind.toLowerCase()}`);
  if (found === undefined) throw new Error(`there is no ${kind}`);
  return found;
}

/**
 * Injects a fault. If it affects only new Pods, also causes the Pods to be replaced. Returns a function that removes
 * the fault.
 */
export async function injectFault({ cloud }: DiagnosticsHarness, faultCase: FaultTestCase): Promise<() => void> {
  const { admin, world } = cloud;
  const pods = listAffectedPods(world, faultCase);
  const node = String((pods[0]?.['spec'] as { nodeName?: string } | undefined)?.nodeName);
  const fault = faultCatalog[faultCase.fault];
  const end =
    fault.appliesTo === 'Pods'
      ? fault.inject(world, toComponentTarget(fault, faultCase.target ?? faultCase.component))
      : fault.inject(world, faultCase.target ?? (fault.appliesTo === 'node' ? node : ''));
  if (faultCase.trigger === 'delete-pods') {
    for (const { metadata } of pods) await admin.delete(Builtin.Pod, metadata);
  } else if (faultCase.trigger === 'change-image') {
    const section = faultCase.kind.toLowerCase();
    const spec = cloud.get(Builtin.Deployment, `cloud-${section}-api`)?.['spec'] as { template: { spec: PodSpec } };
    const image = `${spec.template.spec.containers[0]?.image}-2`;
    await admin.mergePatch(
      cloud.typeOf('OpenStackControlPlane'),
      { namespace, name: 'cloud' },
      { spec: { [section]: { image } } },
    );
  }
  return end;
}

interface PodSpec {
  readonly containers: readonly { readonly image: string }[];
}

/** Returns the Pods of the component that the fault affects. */
export function listAffectedPods(world: SimulatedCluster, { component }: FaultTestCase): readonly Pod[] {
  const pods = world.api.store.list(Builtin.Pod).flatMap((pod) => ofType(Builtin.Pod, pod) ?? []);
  return pods.filter(({ metadata: { labels = {} } }) => {
    const { 'app.kubernetes.io/instance': instance, 'app.kubernetes.io/component': podComponent } = labels;
    return `${instance}-${podComponent}` === component;
  });
}

/** Reduces HTML to the text that is visible in a browser. */
function plainText(html: string): string {
  return html
    .replace(/<style[\s\S]*?<\/style>|<script[\s\S]*?<\/script>|<details>[\s\S]*?<\/details>/g, '')
    .replaceAll(/<[^>]*>/g, '')
    .replaceAll('&quot;', '"')
    .replaceAll('&#39;', "'")
    .replaceAll('&gt;', '>')
    .replaceAll('&lt;', '<')
    .replaceAll('&amp;', '&')
    .replaceAll(/\s+/g, ' ');
}
