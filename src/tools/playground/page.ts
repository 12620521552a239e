/** Renders the workbench. `web/client/workbench.ts` adds the editor, and sends the action of each `data-action` button. */
import { formatDuration } from '../diagnosis/duration.ts';
import type { ResourceHealth } from '../diagnosis/health.ts';
import { nameOf } from '../diagnosis/history/activity.ts';
import { listReplayFrames } from '../diagnosis/history/replay.ts';
import { getResourceIdentity } from '../diagnosis/keys.ts';
import { isControlledBy, type ResourceWithSummary } from '../diagnosis/owned.ts';
import { groupCauses, listRootCauses, type RootCause } from '../diagnosis/problems.ts';
import { shortStateName } from '../diagram/geometry.ts';
import { Builtin, type KubeObject } from '../../kube/object.ts';
import { isFault } from '../../machines/engine/status/problem.ts';
import { html, type Html } from '../markup/html.ts';
import type { SimulatedCluster } from '../sandbox/cluster.ts';
import { listComponentNames } from '../sandbox/faults/components.ts';
import { faultDescriptions, faultTargetPlaceholder, type FaultName } from '../sandbox/faults/fault-spec.ts';
import { cephFaultCodes } from '../sandbox/faults/service-faults.ts';
import { recordAt } from '../sandbox/json.ts';
import { countInstances, isOutOfService } from '../sandbox/nodes/instances.ts';
import { unfinishedPodsOnNode } from '../sandbox/nodes/node-faults.ts';
import type { SkippableClock } from '../sandbox/skippable-clock.ts';
import { listVisibleResources, requireStateMachine, requireVisibleResource, type WebContext } from '../web/context.ts';
import {
  renderCard,
  renderEmptyState,
  renderHealthBadge,
  renderIcon,
  renderOutageBadge,
  renderResourceBadge,
  renderResourceChip,
  renderResourceLink,
  renderTimestamp,
  withQuery,
} from '../web/pages/components.ts';
import { linkifyResourceNames } from '../web/pages/linkify.ts';
import { overviewPath } from '../web/pages/page.ts';
import { loadResourceTab } from '../web/pages/resource.ts';
import { describeCloud, renderCauseCard } from '../web/pages/root-causes.ts';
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
const maxCauses = 4;

const keyOf = ({ metadata }: Pick<KubeObject, 'metadata'>): string => `${metadata.namespace}/${metadata.name}`;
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
  const machines = listMachines(page, cloud);
  return html`${header}
    <div class="workbench" id="workbench" data-cloud="${keyOf(cloud)}">
      <div id="wb-live">${await renderLiveDiagram(world, page, machines)}</div>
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

/** Returns the control plane, followed by its services, its backups and its restores. */
function listMachines({ context, authorizer }: PageRequest, cloud: KubeObject) {
  const toMachine = (cr: KubeObject) => requireVisibleResource(context, authorizer, getResourceIdentity(cr));
  const others = listVisibleResources(context, authorizer, cloud.metadata.namespace).filter(
    (cr) => isControlledBy(cr, cloud) || recordAt(cr, 'spec')['controlPlaneRef'] === cloud.metadata.name,
  );
  return [toMachine(cloud), ...others.map(toMachine)] as const;
}

type Machines = ReturnType<typeof listMachines>;

/**
 * Returns the state machine that the diagram follows: that of the first fault, or else that of a change. A failed backup
 * or restore is followed only until something else happens.
 */
function findActivity(machines: Machines, causes: readonly RootCause[]): Machines[number] {
  const [cloud] = machines;
  const faulty = causes.flatMap(({ problem, resource }) => {
    const machine = machines.find(({ summary }) => summary === resource);
    const isOver = machines.some(
      (other) => other !== machine && Date.parse(other.summary.since ?? '') > Date.parse(resource.since ?? ''),
    );
    return machine && isFault(problem) && !(machine.kind.plan.operation && isOver) ? machine : [];
  });
  const running = machines.find(
    ({ kind, summary }) => kind.plan.operation && !summary.owner && summary.health === 'active',
  );
  const isNew = cloud.summary.health === 'active' && cloud.summary.activity === undefined;
  const changing = isNew ? cloud : machines.find(({ summary }) => summary.workflows?.length);
  return faulty[0] ?? running ?? changing ?? cloud;
}

async function renderLiveDiagram(world: SimulatedCluster, page: PageRequest, machines: Machines): Promise<Html> {
  const { context, authorizer, query } = page;
  const causes = listRootCauses(machines.map(({ summary }) => summary));
  const { problems, warnings } = groupCauses(causes);
  const listed = [...problems, ...warnings];
  const summaries = machines.map(({ summary }) => summary).filter(({ state }) => state !== 'Succeeded');
  const pinned = machines.find(({ summary }) => nameOf(summary) === query['resource']);
  const shown = pinned ?? findActivity(machines, causes);
  const isExplained = problems.slice(0, maxCauses).some(({ resource }) => resource === shown.summary);
  const tab = await loadResourceTab({ ...page, ...shown, href: path });
  const chips = summaries.map((summary) => {
    const target = html`id="machine-${summary.kind}-${summary.name}" href="${linkTo(page, nameOf(summary))}"`;
    return renderResourceChip(
      summary,
      labelOf(summary.kind),
      html`${target} ${summary === shown.summary && html`aria-current="true"`}`,
    );
  });
  const isIdle = summaries.every(({ health, workflows = [] }) => health === 'done' && workflows.length === 0);
  return html`<section
      class="card machines"
      id="machines"
      aria-label="Status"
      data-in-place
      ${isIdle && html`data-idle`}
    >
      <h2 id="headline">${describeCloud(machines[0].summary, causes)}</h2>
      ${listed.slice(0, maxCauses).map((cause) => renderCause(world, page, cause))}
      ${listed.length > maxCauses && html`<p><a href="${withQuery(overviewPath, { namespace: shown.summary.namespace })}">${listed.length - maxCauses} more on the overview</a></p>`}
      <nav class="chips" aria-label="State machines">${chips}</nav>
      <div class="toolbar">
        <h2>${renderResourceLink(shown.summary)}</h2>
        <span id="health">${renderResourceBadge(shown.summary)}</span> ${renderOutageBadge(shown.summary)}
        ${shown.summary.health !== 'done' && shown.summary.available === 'True' && renderHealthBadge('done', 'available')}
        ${pinned ? html`<a class="follow" href="${linkTo(page)}">Follow the activity</a>` : html`<span class="note follow">Following the activity</span>`}
      </div>
      <p id="message" ${isExplained && html`hidden`}>
        ${linkifyResourceNames(context, authorizer, shown.cr, tab.diagnosis.message)}
      </p>
      ${renderBackupChoice(machines)}
    </section>
    ${renderMachineTab(tab, diagramWidth)}`;
}

/** Renders a root cause with the pending restart after a cleared fault, or with a button for a failed operation. */
function renderCause({ api, kubelet }: SimulatedCluster, { context }: PageRequest, cause: RootCause): Html {
  const { problem, resource } = cause;
  const pod =
    problem.subject.kind === 'Pod' &&
    api.find(Builtin.Pod, { namespace: resource.namespace, name: problem.subject.name });
  const recoveryMs = pod ? kubelet.findRecoveryTime(pod) : undefined;
  const restartAt = recoveryMs !== undefined && new Date(recoveryMs).toISOString();
  const restart =
    restartAt &&
    html`<span class="restart"
      >The container restarts <time datetime="${restartAt}" data-until>${restartAt}</time>, after its back-off delay. To
      avoid the wait, skip ahead.</span
    >`;
  const id = nameOf(resource);
  const isOperation = requireStateMachine(context, resource.kind).kind.plan.operation !== undefined;
  return renderCauseCard(cause, context.view.now(), [
    ['Fault cleared', restart],
    [
      'Action',
      isOperation && renderAction(`dismiss-${resource.name}-${problem.id}`, 'dismiss', id, 'Delete', `Delete ${id}`),
    ],
  ]);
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
          <a href="${linkTo(page, nameOf(summary), key)}" title="${from} → ${to}">→ ${shortStateName(to)}</a>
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
      [isOutOfService(node), isLost ? 'failed' : 'paused', 'out of service'],
      [isLost, 'failed', 'lost'],
      [drainer.isDraining(name), 'active', 'draining'],
      [isCordoned(node), 'paused', 'cordoned'],
    ];
    const [, health = 'done', label] = states.find(([isTrue]) => isTrue) ?? [];
    const { length } = unfinishedPodsOnNode(world.api, name).filter((pod) => pod.metadata.namespace === namespace);
    const button = (id: string, action: string, value: string, text: string): Html =>
      renderAction(`${id}-${name}`, action, value, text, `${text} ${name}`);
    const count = (number: number, noun: string): string => `${number} ${noun}${number === 1 ? '' : 's'}`;
    const isHypervisor = computeLabel in labels;
    // The first button offers the next step, because a drain cannot help a node that is lost.
    const [action, text] = isOutOfService(node)
      ? ['return-to-service', 'Remove taint']
      : isLost && isHypervisor
        ? ['confirm-off', 'Confirm off']
        : isCordoned(node)
          ? ['uncordon', 'Uncordon']
          : ['drain', 'Drain'];
    return html`<li id="node-${name}" ${drainer.isDraining(name) && html`data-changing`}>
      <div>
        <strong>${name}</strong>
        <span class="note"
          >${label === undefined ? isHypervisor && 'Hypervisor, ' : renderHealthBadge(health, label)}
          ${isHypervisor ? count(countInstances(node), 'instance') : count(length, 'Pod')}</span
        >
      </div>
      ${button('drain', action, name, text)}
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
