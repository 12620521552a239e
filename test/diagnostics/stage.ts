import { cliFor } from '../support/cli.ts';
import { run } from '../../src/cli/run.ts';
import { Builtin, type KubeObject } from '../../src/kube/object.ts';
import type { Outage } from '../../src/machines/engine/status/outages.ts';
import type { Cause, Status } from '../../src/machines/engine/status/stored.ts';
import { kinds } from '../../src/machines/index.ts';
import { createLog } from '../../src/runtime/serving/log.ts';
import { customPrinter } from '../../src/sandbox/http/tables/table-custom.ts';
import type { World } from '../../src/sandbox/world.ts';
import { everybody } from '../../src/web/access/access.ts';
import { conditionOf, isReady, namespace, testCloud, type TestCloud } from '../support/cloud.ts';
import { openPages } from '../support/pages.ts';
import type { Trouble } from './faults.ts';

/** What each channel says of one resource. */
export interface Told {
  /** `kubectl get`, by the name of the column. */
  readonly columns: Readonly<Record<string, unknown>>;
  readonly cause: Cause | undefined;
  /** Those that went on since `listen`. */
  readonly outages: readonly Outage[];
  readonly ready: string;
  readonly available: string;
  /** `kubectl openstack`, by its command. */
  readonly why: string;
  readonly whyAll: string;
  readonly whyCloud: string;
  readonly status: string;
  readonly history: string;
  readonly page: string;
  /** Both since `listen`, the oldest first. */
  readonly events: readonly Line[];
  readonly log: readonly Line[];
  /** Arrows that metrics count, as `Keystone Ready Degraded`. */
  readonly passages: readonly string[];
}

export interface Line {
  readonly time: string;
  readonly level: string;
  readonly msg: string;
  readonly kind?: string;
  readonly namespace?: string;
  readonly name?: string;
}

export type Stage = Awaited<ReturnType<typeof openStage>>;

/** A whole cloud that is Ready, with all the ways to ask how it does. */
export async function openStage() {
  const nodes = ['one', 'two', 'three'].map((name) => ({ name }));
  const cloud = await testCloud({ nodes, delays: 'real-looking' });
  const { clock, world } = cloud;
  let lines: Line[] = [];
  let passages: string[] = [];
  const destination = { write: (line: string) => void lines.push(JSON.parse(line) as Line) };
  const operator = await cloud.start({
    log: createLog({ clock, destination }),
    hooks: { passage: (...arrow) => void passages.push(arrow.join(' ')) },
  });
  const pages = await openPages(cloud, operator.view, everybody);
  await cloud.apply('OpenStackControlPlane', 'cloud', { ovnNetwork: {}, nova: { virtType: 'fake' } });

  const resources = (): KubeObject[] => kinds.flatMap(({ type }) => world.api.store.list(type));
  const isUp = (): boolean => resources().length > 9 && resources().every(isReady);
  const say = async (...args: string[]): Promise<string> => {
    let text = '';
    const print = (more: string): void => void (text += more);
    await run(args, cliFor({ client: cloud.admin, clock, namespace }, print));
    return text;
  };
  const columnsOf = (cr: KubeObject): Told['columns'] => {
    const type = cloud.typeOf(cr.kind);
    const definition = world.api.get(Builtin.CustomResourceDefinition, { name: `${type.plural}.${type.group}` });
    const printer = customPrinter(definition);
    const cells = printer.cells(cr, clock.now());
    return Object.fromEntries(printer.columns.map(({ name }, index) => [name, cells[index]]));
  };
  let began = clock.now();

  return {
    cloud,
    resources,
    isUp,
    /** What is told from now on is news. */
    listen: (): void => {
      [lines, passages, began] = [[], [], clock.now()];
    },
    tell: async (kind: string): Promise<Told> => {
      const cr = resourceOf(cloud, kind);
      const { name, uid } = cr.metadata;
      const { cause, outages = [] } = cr['status'] as Status;
      const events = world.api.store.list(Builtin.Event) as Event[];
      return {
        columns: columnsOf(cr),
        cause,
        outages: outages.filter(({ endTime }) => endTime === undefined || Date.parse(endTime) >= began),
        ready: conditionOf(cr, 'Ready')?.status ?? 'Unknown',
        available: conditionOf(cr, 'Available')?.status ?? 'Unknown',
        why: await say('why', `${kind}/${name}`),
        whyAll: await say('why'),
        whyCloud: await say('why', 'OpenStackControlPlane/cloud'),
        status: await say('status', '-o', 'wide'),
        history: await say('history', `${kind}/${name}`, '-o', 'wide'),
        page: plainText((await pages.ask(`/resources/${kind}/${namespace}/${name}`)).text),
        events: events
          .filter(({ regarding }) => regarding?.uid === uid)
          .map(({ type, note, eventTime, series }) => ({
            time: series?.lastObservedTime ?? eventTime,
            level: type,
            msg: note,
          }))
          .filter(({ time }) => Date.parse(time) >= began)
          .sort((a, b) => a.time.localeCompare(b.time)),
        log: lines.filter((line) => line.kind === kind && line.namespace === namespace && line.name === name),
        passages,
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

export function resourceOf(cloud: TestCloud, kind: string): KubeObject {
  const names: Readonly<Record<string, string>> = { OpenStackControlPlane: 'cloud', OVNNetwork: 'cloud-ovn' };
  const found = cloud.cr(kind, names[kind] ?? `cloud-${kind.toLowerCase()}`);
  if (found === undefined) throw new Error(`there is no ${kind}`);
  return found;
}

/** Begins it; returns what ends it. */
export async function strike({ cloud }: Stage, trouble: Trouble): Promise<() => void> {
  const { admin, world } = cloud;
  const pods = podsOf(world, trouble);
  const node = String((pods[0]?.['spec'] as { nodeName?: string } | undefined)?.nodeName);
  const order = trouble.fault.replace('COMPONENT', trouble.component).replace('NODE', node);
  const { [order]: begin = () => (world.faults.begin(order), () => void world.faults.end(order)) } = byHand(world);
  const end = begin();
  if (trouble.by === 'another Pod') {
    for (const { metadata } of pods) await admin.delete(Builtin.Pod, metadata);
  } else if (trouble.by === 'another image') {
    const block = trouble.kind.toLowerCase();
    const spec = cloud.get(Builtin.Deployment, `cloud-${block}-api`)?.['spec'] as { template: { spec: PodSpec } };
    const image = `${spec.template.spec.containers[0]?.image}-2`;
    await admin.mergePatch(
      cloud.typeOf('OpenStackControlPlane'),
      { namespace, name: 'cloud' },
      { spec: { [block]: { image } } },
    );
  }
  return end;
}

interface PodSpec {
  readonly containers: readonly { readonly image: string }[];
}

/** Pods of the component that a trouble strikes. */
export function podsOf(world: World, { component }: Trouble): readonly KubeObject[] {
  return world.api.store.list(Builtin.Pod).filter(({ metadata: { labels = {} } }) => {
    const { 'app.kubernetes.io/instance': instance, 'app.kubernetes.io/component': of } = labels;
    return `${instance}-${of}` === component;
  });
}

/** What is no fault of the sandbox, since anybody can do it. */
function byHand({ api }: World): Readonly<Record<string, () => () => void>> {
  const cordon = (unschedulable: boolean): void => {
    for (const { metadata } of api.store.list(Builtin.Node))
      api.update(Builtin.Node, metadata, (node) => ({ ...node, spec: { ...(node['spec'] as object), unschedulable } }));
  };
  return { cordon: () => (cordon(true), () => cordon(false)) };
}

/** As somebody reads it. */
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
