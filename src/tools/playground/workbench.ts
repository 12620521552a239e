import { json, type Express, type NextFunction, type Request, type Response } from 'express';
import * as z from 'zod';
import { isApiError } from '../../kube/errors.ts';
import { refOf } from '../../kube/object.ts';
import { Annotation, openStackOperator } from '../../machines/openstack/operator.ts';
import { html } from '../markup/html.ts';
import { readClusterCopy } from '../plan/cluster-copy.ts';
import { withoutServerFields } from '../plan/manifests.ts';
import { isBackupApproval } from '../plan/schema.ts';
import { listPlanSections } from '../plan/sections.ts';
import type { SimulatedCluster } from '../sandbox/cluster.ts';
import type { SkippableClock } from '../sandbox/skippable-clock.ts';
import { requireSameOrigin } from '../web/access/sign-in.ts';
import { handleErrorsWith, HttpProblemError, sendProblemDetails } from '../web/api/problem.ts';
import { mountAsset, readGeneratedFile } from '../web/assets.ts';
import { requireStateMachine, type WebContext } from '../web/context.ts';
import { withQuery } from '../web/pages/components.ts';
import { renderPlanSection, renderPlanSummary } from '../web/pages/tabs/preview.ts';
import { createProcessPlanner } from '../web/plan-process.ts';
import { abortOnDisconnect } from '../web/preview.ts';
import type { WebUiExtension } from '../web/web.ts';
import { manager, writeManifest, type EditedResource } from './manifest.ts';
import { deploySite, NodeDrainer, setOutOfService, site } from './nodes.ts';
import { distribution } from '../../entry/distribution.ts';
import { controlPlaneKind, findControlPlane, path, renderWorkbench, skipMinutes, type Workbench } from './page.ts';
import { findUpgradeApproval, listOperations } from './scenarios.ts';

/**
 * Creates the workbench, a web UI page on which sandbox users edit a control plane, inject faults and skip ahead in
 * time. Every action is a POST request that must come from the web UI's own origin.
 */
export function createWorkbench(world: SimulatedCluster, clock: SkippableClock): WebUiExtension {
  const workbench = { world, clock, drainer: new NodeDrainer(world.api) };
  const assets = { script: '', style: '' };
  return {
    link: { href: path, label: 'Workbench', icon: 'flask-conical' },
    notice: 'This is a sandbox. The cluster and all delays are simulated, and no containers run.',
    getClockOffsetMs: () => clock.offsetMs,
    render: async (context, authorizer, query, request) => ({
      title: 'Workbench',
      path,
      streamQuery: '',
      assets,
      body: await renderWorkbench(workbench, { context, authorizer, query, request }),
    }),
    mount: (app, context) => {
      const serve = (name: string, type: string) => mountAsset(app, { name, type, text: readGeneratedFile(name) });
      assets.script = serve('workbench.js', 'text/javascript');
      assets.style = serve('workbench.css', 'text/css');
      mountActions(app, workbench, context);
    },
    close: () => workbench.drainer.stop(),
  };
}

/** `cloud` is a control plane as `namespace/name`. The meaning of `value` depends on the action. */
const ActionRequest = z.strictObject({ cloud: z.string().optional(), value: z.string().default('') });

/** Returns the fields of the JSON response, if it has any. */
type Action = (value: string, requireCloud: () => EditedResource, signal: AbortSignal) => unknown;

/** A plan runs in a child process, so that the diagram stays live and a newer edit can cancel the plan. */
const planner = createProcessPlanner(distribution.planner);

function listActions({ world, clock, drainer }: Workbench, context: WebContext): Record<string, Action> {
  const { view } = context;
  return {
    check: (text, requireCloud) => ({ problems: writeManifest(requireCloud(), text, true).problems }),
    apply: (text, requireCloud) => ({ problems: writeManifest(requireCloud(), text, false).problems }),
    plan: async (text, requireCloud, signal) => {
      const { problems, result } = writeManifest(requireCloud(), text, true);
      if (result === undefined) return { problems };
      const { client: _, ...operator } = view.environment;
      const options = { ...operator, namespace: result.metadata.namespace ?? '', time: view.now() };
      const copy = await readClusterCopy(world.client(), view.kinds, options);
      const changes = [{ verb: 'patch', object: withoutServerFields(result), result }] as const;
      const plan = await planner(view.kinds, { copy, changes }, signal);
      const sections = listPlanSections(plan).map((section, index) => {
        // The first sections give the reason for a hold.
        const explainsHold = plan.holds.length > 0 && index <= Math.min(1, plan.warnings.length);
        const isOpen = explainsHold || ['Approval', 'Weakened security'].includes(section.title);
        return html`<details ${isOpen && html`open`}>
          <summary>${section.title}</summary>
          ${renderPlanSection(section)}
        </details>`;
      });
      const advice =
        plan.approvals.some(isBackupApproval) &&
        html`<p class="note">After you apply the edit, you can back up or approve the upgrade with one click.</p>`;
      return { problems, plan: html`${renderPlanSummary(plan, openStackOperator)}${advice}${sections}`.text };
    },
    approve: (_, requireCloud) => {
      const { api, type, live } = requireCloud();
      const value = findUpgradeApproval(live);
      if (value === undefined) throw new HttpProblemError(409, 'Nothing to approve', 'No upgrade waits for a backup.');
      api.mergePatch(
        type,
        refOf(live),
        { metadata: { annotations: { [Annotation.approveChange]: value } } },
        { manager },
      );
    },
    dismiss: async (id, requireCloud) => {
      const [kind = '', name = ''] = id.split('/');
      const { type, plan } = requireStateMachine(context, kind).kind;
      if (plan.operation === undefined)
        throw new HttpProblemError(400, 'Bad request', 'value must name a backup or a restore.');
      await world.client({ manager }).delete(type, { ...refOf(requireCloud().live), name });
    },
    inject: (fault) => world.faults.inject(fault),
    clear: (fault) => void world.faults.clear(fault === '' ? undefined : fault),
    drain: (node) => drainer.drain(node),
    uncordon: (node) => drainer.uncordon(node),
    'confirm-off': (node) => setOutOfService(world.api, node, true),
    'return-to-service': (node) => setOutOfService(world.api, node, false),
    skip: (minutes) => {
      if (!Object.hasOwn(skipMinutes, minutes))
        throw new HttpProblemError(400, 'Bad request', `value must be one of ${Object.keys(skipMinutes).join(', ')}.`);
      return clock.skip(Number(minutes) * 60_000);
    },
    'deploy-site': () => {
      deploySite(world.api, requireStateMachine(context, controlPlaneKind).kind.type);
      return { location: withQuery(path, { cloud: `${site.namespace}/${site.name}` }) };
    },
    start: async (id, requireCloud) => {
      const operation = listOperations(world, context, requireCloud().live).find((each) => each.id === id);
      if (operation === undefined) throw new HttpProblemError(404, 'Not found', `Unknown operation '${id}'.`);
      if (operation.unavailable !== undefined)
        throw new HttpProblemError(409, 'Operation not available', `${operation.unavailable}.`);
      await operation.start();
    },
  };
}

function mountActions(app: Express, workbench: Workbench, context: WebContext): void {
  const { api } = workbench.world;
  const { type } = requireStateMachine(context, controlPlaneKind).kind;
  for (const [name, act] of Object.entries(listActions(workbench, context))) {
    const handle = async (request: Request, response: Response): Promise<void> => {
      await context.authenticate(request);
      const { data } = ActionRequest.safeParse(request.body);
      if (data === undefined)
        throw new HttpProblemError(400, 'Bad request', 'The body must be JSON with the strings cloud and value.');
      const requireCloud = (): EditedResource => {
        const live = findControlPlane(api.store.list(type), data.cloud);
        if (live === undefined) throw new HttpProblemError(404, 'Not found', 'The control plane does not exist.');
        return { api, type, live };
      };
      response.json((await act(data.value, requireCloud, abortOnDisconnect(request))) ?? {});
    };
    app.post(
      `${path}/${name}`,
      requireSameOrigin,
      json({ limit: '64kb' }),
      handle,
      convertApiError,
      handleErrorsWith(sendProblemDetails),
    );
  }
}

function convertApiError(error: unknown, _request: Request, _response: Response, next: NextFunction): void {
  next(isApiError(error) ? new HttpProblemError(422, 'Rejected', error.message) : error);
}
