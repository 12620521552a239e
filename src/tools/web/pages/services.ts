import type { StoredResource } from '../../../machines/engine/status/stored-status.ts';
import type { KindDefinition } from '../../../machines/engine/kind.ts';
import type { Authorizer } from '../access/access.ts';
import type { ResourceRef } from '../../diagnosis/root-cause.ts';
import { listVisibleComponents, type WebContext } from '../context.ts';
import { html, type Html } from '../../markup/html.ts';
import {
  getOwnedCustomKinds,
  groupOwnedResourcesByStep,
  type OwnedResourceNode,
  type OwnedResourceStage,
} from '../../diagnosis/owned.ts';
import { describeRunningRelease } from '../running-release.ts';
import { isDown, healthBySeverity } from '../../diagnosis/health.ts';
import { linkifyResourceNames } from './linkify.ts';
import {
  getTone,
  listProblemMessages,
  resourcePagePath,
  renderHealthBadge,
  renderResourceBadge,
} from './components.ts';

/** Renders the custom resources that `cr` owns, with one column per step. Returns an empty string if it owns none. */
export function renderOwnedResourcesSection(
  context: WebContext,
  authorizer: Authorizer,
  kind: KindDefinition,
  cr: StoredResource<unknown, ControlPlaneStatus>,
): Html | '' {
  const { namespace = '' } = cr.metadata;
  if (getOwnedCustomKinds(kind).length === 0) return '';
  const owned = listVisibleComponents(context.view, authorizer, kind, cr);
  const stages = groupOwnedResourcesByStep(kind, cr, owned, (name) => authorizer.canView(name, namespace));
  const members = stages.flatMap((stage) => stage.members);
  if (members.length === 0) return '';
  const { phase, release, rollback, services } = cr.status ?? {};
  // An upgrade is in progress if any service's release differs from the control plane's `status.release`. During an
  // upgrade, that field lists several releases, so it matches no single service.
  const isUpgrading =
    services?.some((service) => service.release !== undefined && service.release !== release) === true;
  const releaseOf = (ref: ResourceRef) =>
    (isUpgrading && describeRunningRelease(context.view, { ...ref, namespace })) || undefined;
  const link = ({ kind: refKind, name }: ResourceRef): Html =>
    html`<a href="${resourcePagePath({ kind: refKind, namespace, name })}">${refKind}/${name}</a>`;
  return html`<section aria-label="Services by phase" id="services">
    <h2>
      Services by phase
      <span class="segments" aria-hidden="true"
        >${members.map((member) => html`<i class="${member.summary ? getTone(member.summary) : 'later'}"></i>`)}</span
      >
      <span class="note"
        >${countReadyMembers(members)} of ${members.length}
        Ready${typeof phase === 'string' && phase !== 'Ready' ? `, in phase ${phase}` : ''}</span
      >
    </h2>
    ${isUpgrading ? html`<p id="release">The services are changing to a different release, one at a time. Release: <b>${release}</b>. ${rollback === undefined ? '' : `${rollback}.`}</p>` : ''}
    <div class="stages">
      ${stages.map(
        (stage, index) =>
          html`<section
            aria-label="${stage.step}"
            class="${countReadyMembers(stage.members) === stage.members.length ? '' : 'open'}"
          >
            <h3>${index + 1}. ${stage.step} ${renderStageBadge(stage)}</h3>
            ${stage.members.map((member) => renderServiceCard(member, link, (text) => linkifyResourceNames(context, authorizer, cr, text), releaseOf(member)))}
          </section>`,
      )}
    </div>
  </section>`;
}

/** The status fields of a control plane that this section shows. */
interface ControlPlaneStatus {
  readonly phase: string;
  readonly release: string;
  readonly rollback: string;
  readonly services: readonly { readonly name: string; readonly release?: string }[];
}

function renderServiceCard(
  member: OwnedResourceNode,
  link: (ref: ResourceRef) => Html,
  renderMessage: (message: string) => Html,
  release: string | undefined,
): Html {
  const { kind, name, summary, blockedBy, blocks } = member;
  if (summary === undefined)
    return html`<div class="card later">
      <strong>${kind}/${name}</strong> <span class="note">not created yet</span>
    </div>`;
  const isReady = summary.ready === 'True';
  const texts =
    blockedBy === undefined
      ? listProblemMessages(summary).map(renderMessage)
      : [html`${isDown(summary) ? 'Unavailable, needs' : 'Waiting for'} ${link(blockedBy)}`];
  return html`<div class="card ${getTone(summary)}">
    <strong>${link(member)}</strong> ${renderResourceBadge(summary)}
    ${release === undefined ? '' : html`<span class="mono note">${release}</span>`}
    ${['Ready', 'Degraded'].includes(summary.state) ? '' : html`<span class="mono note">${summary.state}</span>`}
    ${texts.map((text) => html`<p>${text}</p>`)}
    ${isReady || blocks.length === 0 ? '' : html`<p class="note">Also affected: ${blocks.map((ref, index) => html`${index === 0 ? '' : ', '}${link(ref)}`)}</p>`}
  </div>`;
}

/**
 * Renders the badge for the services that one provisioning step creates. The badge shows the worst health among them
 * and how many are Ready.
 */
function renderStageBadge({ members }: OwnedResourceStage): Html {
  const tones = members.flatMap(({ summary }) => (summary ? getTone(summary) : []));
  if (tones.length === 0) return html`<span class="note">not started</span>`;
  const fallback = tones.length < members.length ? 'active' : tones.includes('warned') ? 'warned' : 'done';
  const health = healthBySeverity.find((each) => tones.includes(each) && each !== 'done') ?? fallback;
  return renderHealthBadge(health, `${countReadyMembers(members)} of ${members.length}`);
}

function countReadyMembers(members: readonly OwnedResourceNode[]): number {
  return members.filter(({ summary }) => summary?.ready === 'True').length;
}
