import type { Express, Request, Response } from 'express';
import { isApiError } from '../kube/errors.ts';
import type { SimulatedCluster } from '../sandbox/cluster.ts';
import { requireSameOrigin } from '../web/access/sign-in.ts';
import { HttpProblemError } from '../web/api/problem.ts';
import { requireStateMachine, type WebContext } from '../web/context.ts';
import { html, type Html } from '../markup/html.ts';
import { getResourceIdentity } from '../diagnosis/keys.ts';
import {
  renderEmptyState,
  renderHealthBadge,
  renderIcon,
  renderOutageBadge,
  renderPageHeader,
  renderResourceBadge,
  renderResourceLink,
  resourcePagePath,
} from '../web/pages/components.ts';
import type { WebPage } from '../web/pages/page.ts';
import { renderWorkflowProgress } from '../web/pages/workflows.ts';
import { summarizeResource } from '../diagnosis/summary.ts';
import type { WebUiExtension } from '../web/web.ts';
import { findNewestBackup, startBackup, startRestore } from './backups.ts';
import {
  backupScenario,
  restoreScenario,
  type Scenario,
  listChangeScenarios,
  listFaultScenarios,
  type ControlPlane,
  type FaultScenario,
} from './scenarios.ts';

const path = '/playground';
const controlPlaneKind = 'OpenStackControlPlane';
const backupMissing = 'Create a backup first';

/**
 * Creates the playground, a web UI page on which sandbox users inject faults and start changes. It acts on the first
 * control plane of the simulated cluster. Every action is a POST request that must come from the web UI's own origin.
 */
export function createPlayground(world: SimulatedCluster): WebUiExtension {
  return {
    link: { href: path, label: 'Playground', icon: 'flask-conical' },
    notice: 'This is a sandbox. The cluster and all delays are simulated, and no containers run.',
    render: (context) => renderPlaygroundPage(world, context),
    mount: (app, context) => mountActions(app, world, context),
  };
}

function findControlPlane(context: WebContext): ControlPlane | undefined {
  return context.view.all(requireStateMachine(context, controlPlaneKind).kind)[0];
}

function findBackup(context: WebContext) {
  return findNewestBackup(context.view.all(requireStateMachine(context, 'OpenStackBackup').kind));
}

function mountActions(app: Express, world: SimulatedCluster, context: WebContext): void {
  /** Adds a POST route that calls `act`. The browser is then redirected to the path that `act` returns. */
  const addAction = (route: string, act: (id: string) => string | Promise<string>): void => {
    app.post(`${path}${route}`, requireSameOrigin, async (request: Request, response: Response) => {
      await context.authenticate(request);
      response.redirect(303, await act(String(request.params['id'])));
    });
  };
  const requireScenario = <T extends { id: string }>(id: string, list: (cr: ControlPlane) => readonly T[]) => {
    const cr = findControlPlane(context);
    const scenario = cr && list(cr).find((candidate) => candidate.id === id);
    if (cr === undefined || scenario === undefined)
      throw new HttpProblemError(404, 'Not found', `The playground has no scenario '${id}'. Reload the playground.`);
    return { controlPlane: getResourceIdentity(cr), scenario };
  };
  addAction('/faults/:id/inject', (id) => {
    const { controlPlane, scenario } = requireScenario(id, listFaultScenarios);
    world.faults.inject(scenario.fault);
    return scenario.affectsOnlyChanges === true ? path : resourcePagePath(controlPlane);
  });
  addAction('/faults/:id/clear', (id) => {
    world.faults.clear(requireScenario(id, listFaultScenarios).scenario.fault);
    return path;
  });
  addAction('/clear-faults', () => {
    world.faults.clear();
    return path;
  });
  const targetOf = (kind: string) => {
    const controlPlane = findControlPlane(context);
    if (controlPlane === undefined) throw new HttpProblemError(404, 'Not found', 'The sandbox has no control plane.');
    const { type } = requireStateMachine(context, kind).kind;
    return { client: world.client({ manager: 'playground' }), type, controlPlane, now: context.view.now() };
  };
  addAction('/backup', async () =>
    resourcePagePath(getResourceIdentity(await startBackup(targetOf('OpenStackBackup')))),
  );
  addAction('/restore', async () => {
    const backup = findBackup(context);
    if (backup === undefined) throw new HttpProblemError(409, 'Restore not available', `${backupMissing}.`);
    return resourcePagePath(getResourceIdentity(await startRestore(targetOf('OpenStackRestore'), backup)));
  });
  addAction('/changes/:id', async (id) => {
    const requestId = new Date(context.view.now()).toISOString();
    const { controlPlane, scenario } = requireScenario(id, (cr) => listChangeScenarios(cr, requestId));
    if (scenario.unavailable !== undefined)
      throw new HttpProblemError(409, 'Change not available', `${scenario.unavailable}.`);
    const { kind, ...ref } = { ...controlPlane, ...scenario.target };
    try {
      await world
        .client({ manager: 'playground' })
        .mergePatch(requireStateMachine(context, kind).kind.type, ref, scenario.patch);
    } catch (error) {
      throw isApiError(error) ? new HttpProblemError(422, 'Change rejected', error.message) : error;
    }
    return resourcePagePath({ kind, ...ref });
  });
}

function renderPlaygroundPage(world: SimulatedCluster, context: WebContext): WebPage {
  const cr = findControlPlane(context);
  const description =
    'Break or change the simulated cloud, and watch the state machines react. This page exists only in the sandbox.';
  const content =
    cr === undefined
      ? html`<div class="card">
          ${renderEmptyState('cloud', 'No control plane', 'The playground needs an OpenStackControlPlane. Run npm start without --file to deploy the sample.')}
        </div>`
      : renderScenarios(world.faults.list, context, cr);
  return {
    title: 'Playground',
    path,
    streamQuery: '',
    body: html`${renderPageHeader('Playground', description)}${content}`,
  };
}

function renderScenarios(activeFaults: readonly string[], context: WebContext, cr: ControlPlane): Html {
  const summary = summarizeResource(requireStateMachine(context, controlPlaneKind).kind, cr, context.view.now());
  return html`<div class="card">
      <div class="toolbar">
        ${renderResourceLink(summary)} ${renderResourceBadge(summary)} ${renderOutageBadge(summary)}
        <span class="note"
          >${activeFaults.length === 0 ? 'No active faults' : html`Active faults: <code>${activeFaults.join(' ')}</code>`}</span
        >
        ${activeFaults.length > 0 && renderButton('/clear-faults', 'Clear all faults', 'Clear all faults')}
      </div>
    </div>
    ${renderWorkflowProgress(cr, summary.health)}
    <h2>Inject a fault</h2>
    <div class="cards">
      ${listFaultScenarios(cr).map((scenario) => renderFault(scenario, activeFaults.includes(scenario.fault)))}
    </div>
    <h2>Start a change</h2>
    <div class="cards">
      ${listChangeScenarios(cr, '').map((scenario) => renderChange(scenario, `/changes/${scenario.id}`, scenario.unavailable))}
      ${renderChange(backupScenario, '/backup')}
      ${renderChange(restoreScenario, '/restore', findBackup(context) === undefined ? backupMissing : undefined)}
    </div>`;
}

function renderFault(scenario: FaultScenario, isActive: boolean): Html {
  const { id, title } = scenario;
  return renderScenarioCard(
    scenario,
    isActive
      ? html`${renderButton(`/faults/${id}/clear`, 'Clear', `Clear: ${title}`)}${renderHealthBadge('failed', 'injected')}`
      : renderButton(`/faults/${id}/inject`, 'Inject', `Inject: ${title}`),
  );
}

function renderChange(scenario: Scenario, route: string, unavailable?: string): Html {
  return renderScenarioCard(
    scenario,
    unavailable === undefined
      ? renderButton(route, 'Start', `Start: ${scenario.title}`)
      : html`<button class="button small" disabled>Start</button><span class="note">${unavailable}</span>`,
  );
}

function renderScenarioCard({ id, title, icon, description }: Scenario, footer: Html): Html {
  return html`<article class="card action-card" id="${id}">
    <header>
      <span class="avatar">${renderIcon(icon)}</span>
      <h3>${title}</h3>
    </header>
    <p>${description}</p>
    <footer>${footer}</footer>
  </article>`;
}

function renderButton(route: string, text: string, label: string): Html {
  return html`<form method="post" action="${path}${route}">
    <button class="button small primary" aria-label="${label}">${text}</button>
  </form>`;
}
