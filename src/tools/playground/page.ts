/** Renders the workbench. `web/client/workbench.ts` adds the editor, and sends the action of each `data-action` button. */
import { formatDuration } from '../diagnosis/duration.ts';
import { isFailure, type ResourceHealth } from '../diagnosis/health.ts';
import { listReplayFrames } from '../diagnosis/history/replay.ts';
import { isControlledBy, type ResourceWithSummary } from '../diagnosis/owned.ts';
import { summarizeCurrent, type ResourceSummary } from '../diagnosis/summary.ts';
import { shortStateName } from '../diagram/geometry.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { html, type Html } from '../markup/html.ts';
import type { SimulatedCluster } from '../sandbox/cluster.ts';
import { listComponentNames } from '../sandbox/faults/components.ts';
import { faultDescriptions, faultTargetPlaceholder, type FaultName } from '../sandbox/faults/fault-spec.ts';
import { cephFaultCodes } from '../sandbox/faults/service-faults.ts';
import { recordAt } from '../sandbox/json.ts';
import { unfinishedPodsOnNode } from '../sandbox/nodes/node-faults.ts';
import type { SkippableClock } from '../sandbox/skippable-clock.ts';
import { requireStateMachine, type WebContext } from '../web/context.ts';
import {
  getStatusLabel,
  renderCard,
  renderEmptyState,
  renderHealthBadge,
  renderHealthIcon,
  renderIcon,
  renderOutageBadge,
  renderResourceBadge,
  renderResourceLink,
  renderTimestamp,
  withQuery,
} from '../web/pages/components.ts';
import { linkifyResourceNames } from '../web/pages/linkify.ts';
import { loadResourceTab } from '../web/pages/resource.ts';
import { renderMachineTab } from '../web/pages/tabs/machine.ts';
import type { ResourceTabContext } from '../web/pages/tabs/tab.ts';
import { formatManifest, type EditedResource } from './manifest.ts';
import { computeLabel, isCordoned, site, type NodeDrainer } from './nodes.ts';
import {
  findUpgradeApproval,
  listExampleEdits,
  listFaultScenarios,
  listOperations,
  type ControlPlane,
} from './scenarios.ts';

export interface Workbench {
  readonly world: SimulatedCluster;
  readonly clock: SkippableClock;
  readonly drainer: NodeDrainer;
}

type PageRequest = Pick<ResourceTabContext, 'context' | 'authorizer' | 'query' | 'request'>;

export const path = '/workbench';
export const controlPlaneKind = 'OpenStackControlPlane';
/** The label of each time span that a user can skip, by its length in minutes. */
export const skipMinutes: Readonly<Record<string, string>> = { 1: '1 min', 5: '5 min', 1440: '1 day' };
/** The width for which the diagram is laid out, in pixels. */
const diagramWidth = 730;

const keyOf = ({ metadata }: Pick<KubeObject, 'metadata'>): string => `${metadata.namespace}/${metadata.name}`;
const idOf = ({ kind, name }: ResourceSummary): string => `${kind}/${name}`;
const labelOf = (kind: string): string => (kind === controlPlaneKind ? 'Control plane' : kind.replace('OpenStack', ''));
const linkTo = ({ query }: PageRequest, resource?: string, at?: string): string =>
  withQuery(path, { cloud: query['cloud'], resource, at });

/** Returns the control plane with the key `namespace/name`. Without a key, it returns the first one. */
export function findControlPlane(all: readonly KubeObject[], key: string | undefined): ControlPlane | undefined {
  return all.find((cr) => key === undefined || keyOf(cr) === key);
}

/**
 * Renders the body of the page. The query parameter `cloud` selects the control plane as `namespace/name`, and
 * `resource` selects the diagram as `Kind/name`. The other parameters are those of `renderMachineTab`.
 */
export async function renderWorkbench(workbench: Workbench, page: PageRequest): Promise<Html> {
  const { world } = workbench;
  const { type } = requireStateMachine(page.context, controlPlaneKind).kind;
  const all = world.api.store.list(type);
  const cloud = findControlPlane(all, page.query['cloud']);
  const header = renderHeader(workbench, all, cloud);
  if (cloud === undefined)
    return html`${header}
      <div class="card">
        ${renderEmptyState('cloud', 'No control plane', 'Select a control plane or deploy the site above, or apply an OpenStackControlPlane with kubectl.')}
      </div>`;
  const machines = listMachines(page.context, cloud);
  return html`${header}
    <div class="workbench" id="workbench" data-cloud="${keyOf(cloud)}">
      <div id="wb-live">${await renderLiveDiagram(page, machines)}</div>
      <div id="wb-edit">${renderEditor({ api: world.api, type, live: cloud })}</div>
      <div id="wb-disturb">
        ${renderFaults(world, page.context, cloud)} ${renderNodes(workbench, cloud)}
        ${renderOperations(world, page.context, cloud)}
      </div>
      <div id="wb-log">${renderTransitions(page, machines)}</div>
    </div>`;
}

/** Renders a button that sends `value` to the route of `action`. `label` is its accessible name. */
function renderAction(id: string, action: string, value: string, text: Html | string, label: string): Html {
  return html`<button class="button small" id="${id}" data-action="${action}" value="${value}" aria-label="${label}">
    ${text}
  </button>`;
}

function renderHeader({ clock }: Workbench, all: readonly KubeObject[], cloud: KubeObject | undefined): Html {
  const siteKey = keyOf({ metadata: site });
  const siteLabel = 'Site with HA and hypervisors';
  const links = all.map(
    (cr) =>
      html`<a
        class="button small"
        href="${withQuery(path, { cloud: keyOf(cr) })}"
        ${cr === cloud && html`aria-current="true"`}
        >${keyOf(cr) === siteKey ? siteLabel : keyOf(cr)}</a
      >`,
  );
  const hasSite = findControlPlane(all, siteKey) !== undefined;
  return html`<div class="workbench-header" id="wb-header">
      <h1>Workbench</h1>
      <nav class="segmented" aria-label="Control plane">
        ${links} ${!hasSite && renderAction('deploy-site', 'deploy-site', '', siteLabel, siteLabel)}
      </nav>
      <p class="note">Simulated cluster, real operator. No containers run.</p>
      <div class="toolbar" role="group" aria-label="Skip ahead">
        <span class="note" id="clock"
          >${renderIcon('clock')}
          ${clock.offsetMs === 0 ? 'Skip ahead' : `${formatDuration(clock.offsetMs)} ahead`}</span
        >
        <span class="segmented">
          ${Object.entries(skipMinutes).map(([minutes, text]) => renderAction(`skip-${minutes}`, 'skip', minutes, `+${text}`, `Skip +${text}`))}
        </span>
      </div>
    </div>
    <noscript><p class="warning">The workbench needs JavaScript. All other pages work without it.</p></noscript>
    <p class="message failed" id="action-error" role="alert" data-preserve></p>`;
}

function renderEditor(resource: EditedResource): Html {
  return html`<section class="card" aria-label="Manifest">
      <div class="card-header">
        <h2>Manifest</h2>
        <div class="toolbar" id="editor-actions" data-preserve>
          <button class="button small" id="reset" disabled>Reset</button>
          <button class="button small primary" id="apply" disabled>Apply</button>
        </div>
      </div>
      <div id="manifest" data-manifest="${formatManifest(resource)}"><div id="editor" data-preserve></div></div>
      <div class="chips" role="group" aria-label="Example edits">
        ${listExampleEdits(resource.live).map(({ title, spec }) => html`<button class="chip" data-example="${formatManifest(resource, spec)}">${title}</button>`)}
      </div>
    </section>
    ${renderCard('Plan', html`<div id="plan" aria-live="polite" data-preserve></div>`)}`;
}

/** Returns the control plane, followed by its services and by its backups and restores that have not succeeded. */
function listMachines(context: WebContext, cloud: KubeObject) {
  const { view } = context;
  const machines = view.kinds.flatMap((kind) =>
    view
      .all(kind)
      .filter(({ metadata }) => metadata.namespace === cloud.metadata.namespace)
      .filter(
        (cr) =>
          isControlledBy(cr, cloud) ||
          (recordAt(cr, 'spec')['controlPlaneRef'] === cloud.metadata.name &&
            recordAt(cr, 'status')['state'] !== 'Succeeded'),
      ),
  );
  return [cloud, ...machines].map((cr) => {
    const machine = requireStateMachine(context, cr.kind);
    return { ...machine, cr, summary: summarizeCurrent(machine.kind, cr, view) };
  });
}

/** Returns how much a state machine explains of the current activity. The diagram follows the highest rank. */
function rankActivity(
  { kind, health, activity, workflows = [], cause, owner }: ResourceSummary,
  all: readonly ResourceSummary[],
): number {
  const isControlPlane = kind === controlPlaneKind;
  const isRootCause = !all.some((other) => other.kind === cause?.kind && other.kind !== kind);
  if (!isControlPlane && isFailure(health) && isRootCause) return 5;
  // A backup or a restore is running.
  if (!isControlPlane && owner === undefined && health === 'active') return 4;
  if (!isControlPlane) return workflows.length > 0 ? 2 : 0;
  const isFirstDeployment = health === 'active' && activity === undefined;
  return isFirstDeployment || workflows.length > 0 ? 3 : 1;
}

async function renderLiveDiagram(page: PageRequest, machines: ReturnType<typeof listMachines>): Promise<Html> {
  const { context, authorizer, query } = page;
  const summaries = machines.map(({ summary }) => summary);
  const pinned = machines.find(({ summary }) => idOf(summary) === query['resource']);
  const shown =
    pinned ??
    machines.reduce((best, each) =>
      rankActivity(each.summary, summaries) > rankActivity(best.summary, summaries) ? each : best,
    );
  const tab = await loadResourceTab({ ...page, ...shown, href: path });
  const chips = summaries.map(
    (summary) =>
      html`<a
        class="resource-chip ${summary.health}"
        id="machine-${summary.kind}-${summary.name}"
        href="${linkTo(page, idOf(summary))}"
        title="${idOf(summary)}: ${getStatusLabel(summary)}"
        ${summary === shown.summary && html`aria-current="true"`}
        >${renderHealthIcon(summary.health)}${labelOf(summary.kind)}</a
      >`,
  );
  const isIdle = summaries.every(({ health, workflows = [] }) => health === 'done' && workflows.length === 0);
  return html`<section
      class="card machines"
      id="machines"
      aria-label="Status"
      data-in-place
      ${isIdle && html`data-idle`}
    >
      <nav class="chips" aria-label="State machines">${chips}</nav>
      <div class="toolbar">
        <h2>${renderResourceLink(shown.summary)}</h2>
        <span id="health">${renderResourceBadge(shown.summary)}</span> ${renderOutageBadge(shown.summary)}
        ${shown.summary.health !== 'done' && shown.summary.available === 'True' && renderHealthBadge('done', 'available')}
        ${pinned ? html`<a class="follow" href="${linkTo(page)}">Follow the activity</a>` : html`<span class="note follow">Following the activity</span>`}
      </div>
      <p id="message">${linkifyResourceNames(context, authorizer, shown.cr, tab.diagnosis.message)}</p>
      ${renderBackupChoice(machines)}
    </section>
    ${renderMachineTab(tab, diagramWidth)}`;
}

/** Offers the two ways to start an upgrade that waits for a backup, unless a backup is already running. */
function renderBackupChoice([cloud, ...others]: readonly ResourceWithSummary[]): Html | undefined {
  const isBackingUp = others.some(({ summary }) => summary.kind === 'OpenStackBackup' && summary.health === 'active');
  if (cloud === undefined || findUpgradeApproval(cloud.cr) === undefined || isBackingUp) return undefined;
  const [backUp, approve] = ['Back up and upgrade', 'Upgrade without a backup'];
  return html`<div class="toolbar" id="backup-choice" role="group" aria-label="Start the upgrade">
    ${renderAction('back-up-and-upgrade', 'start', 'backup', backUp, backUp)}
    ${renderAction('approve-upgrade', 'approve', '', approve, approve)}
  </div>`;
}

/** Renders the latest transitions of all state machines, newest first. Each links to its position in the replay. */
function renderTransitions(page: PageRequest, machines: readonly ResourceWithSummary[]): Html {
  const rows = machines
    .flatMap(({ cr, summary }) => listReplayFrames(cr).map((frame) => ({ ...frame, summary })))
    .sort((a, b) => Date.parse(a.at) - Date.parse(b.at))
    .slice(-8)
    .reverse()
    .map(
      ({ at, key, from, to, summary }) =>
        html`<li>
          <span class="note">${renderTimestamp(at)}</span> <strong>${labelOf(summary.kind)}</strong>
          <a href="${linkTo(page, idOf(summary), key)}" title="${from} → ${to}">→ ${shortStateName(to)}</a>
        </li>`,
    );
  return renderCard(
    'Latest transitions',
    html`<ol class="transitions" data-in-place>
      ${rows}
    </ol>`,
  );
}

function renderFaults(world: SimulatedCluster, context: WebContext, cloud: ControlPlane): Html {
  const { list: active, warnings } = world.faults;
  const scenarios = listFaultScenarios(cloud);
  const others = active
    .filter((fault) => !scenarios.some((scenario) => scenario.fault === fault))
    .map((fault) => ({ title: fault, description: '', fault }));
  const switches = [...scenarios, ...others].map(
    ({ title, description, fault }) =>
      html`<button
        class="switch"
        id="fault-${fault}"
        role="switch"
        aria-checked="${String(active.includes(fault))}"
        data-action="${active.includes(fault) ? 'clear' : 'inject'}"
        value="${fault}"
      >
        <strong>${title}</strong><span class="note">${description}</span>
      </button>`,
  );
  return renderCard(
    'Faults',
    html`${switches} ${warnings.map((warning) => html`<p class="warning">${warning.split('. ')[0]}.</p>`)}
    ${renderFaultForm(world, context, cloud)}`,
    active.length > 0 ? renderAction('clear-faults', 'clear', '', 'Clear all', 'Clear all faults') : undefined,
  );
}

/** Renders a form for every fault of the sandbox, with the existing targets as suggestions. */
function renderFaultForm({ api }: SimulatedCluster, { view: { kinds } }: WebContext, { metadata }: KubeObject): Html {
  const namesOf = (objects: readonly KubeObject[]): string[] => objects.map((object) => object.metadata.name);
  const targets = {
    COMPONENT: listComponentNames(api)
      .flat()
      .filter((name) => name.startsWith(`${metadata.name}-`)),
    NODE: namesOf(api.store.list(Builtin.Node)),
    PVC: namesOf(api.store.list(Builtin.PersistentVolumeClaim, metadata.namespace)),
    CAUSE: Object.keys(cephFaultCodes),
    SERVICE: kinds.filter(({ plan }) => plan.api).map(({ type }) => type.kind.toLowerCase()),
  };
  return html`<details id="all-faults">
    <summary>All faults</summary>
    <form id="fault-form" data-preserve>
      <label
        >Fault<select name="fault">
          ${Object.entries(faultDescriptions).map(([name, description]) => html`<option data-description="${description}" data-target="${faultTargetPlaceholder(name as FaultName)}">${name}</option>`)}
        </select></label
      >
      <p class="note" id="fault-description"></p>
      <label>Argument<input name="argument" autocomplete="off" aria-describedby="fault-description" /></label>
      <button class="button small">Inject</button>
    </form>
    ${Object.entries(targets).map(([type, names]) => html`<datalist id="targets-${type}">${[...new Set(names)].sort().map((name) => html`<option value="${name}"></option>`)}</datalist>`)}
  </details>`;
}

function renderNodes({ world, drainer }: Workbench, { metadata: { namespace } }: KubeObject): Html {
  const nodes = world.api.store
    .list(Builtin.Node)
    .filter(({ metadata }) => metadata.labels?.[computeLabel]?.startsWith(`${namespace}.`) !== false);
  const rows = nodes.map((node) => {
    const { name, labels = {} } = node.metadata;
    const fault = `node-lost:${name}`;
    const isLost = world.faults.list.includes(fault);
    const states: [boolean, ResourceHealth, string][] = [
      [isLost, 'failed', 'lost'],
      [drainer.isDraining(name), 'active', 'draining'],
      [isCordoned(node), 'paused', 'cordoned'],
    ];
    const [, health = 'done', label] = states.find(([isTrue]) => isTrue) ?? [];
    const { length } = unfinishedPodsOnNode(world.api, name).filter((pod) => pod.metadata.namespace === namespace);
    const button = (id: string, action: string, value: string, text: string): Html =>
      renderAction(`${id}-${name}`, action, value, text, `${text} ${name}`);
    return html`<li id="node-${name}" ${drainer.isDraining(name) && html`data-changing`}>
      <div>
        <strong>${name}</strong>
        <span class="note"
          >${label === undefined ? computeLabel in labels && 'Hypervisor, ' : renderHealthBadge(health, label)}
          ${length} ${length === 1 ? 'Pod' : 'Pods'}</span
        >
      </div>
      ${isCordoned(node) ? button('drain', 'uncordon', name, 'Uncordon') : button('drain', 'drain', name, 'Drain')}
      ${isLost ? button('lose', 'clear', fault, 'Recover') : button('lose', 'inject', fault, 'Lose')}
    </li>`;
  });
  return renderCard(
    'Nodes',
    html`<ul class="nodes">
      ${rows}
    </ul>`,
  );
}

function renderOperations(world: SimulatedCluster, context: WebContext, cloud: ControlPlane): Html {
  const buttons = listOperations(world, context, cloud).map(
    ({ id, title, description, unavailable }) =>
      html`<button
        class="button small"
        id="${id}"
        data-action="start"
        value="${id}"
        title="${unavailable ?? description}"
        ${unavailable !== undefined && html`disabled`}
      >
        ${title}
      </button>`,
  );
  return renderCard('Operations', html`<div class="operations">${buttons}</div>`);
}
