import type { KubeObject } from '../../kube/object.ts';
import type { Kind } from '../../machines/engine/kind.ts';
import type { Reader } from '../access/access.ts';
import type { Ref } from '../cause.ts';
import type { WebContext } from '../context.ts';
import { html, type Html } from '../html.ts';
import { messageOf, summaryOf } from '../instances.ts';
import { isMadeBy, kindsIn, stagesOf, type Member, type Stage } from '../made.ts';
import type { Health } from '../health.ts';
import { linked } from './linked.ts';
import { linkTo, pill } from './row.ts';

/** The resources that one is made of, a column for each step; nothing where it is made of no resource. */
export function madeSection(context: WebContext, reader: Reader, kind: Kind, cr: KubeObject): Html | '' {
  const { namespace = '' } = cr.metadata;
  if (kindsIn(kind).length === 0) return '';
  const made = context.view.children(kind, cr).flatMap((child) => {
    const of = context.view.kinds.find(({ declaration }) => declaration.kind === child.kind);
    return of === undefined || !reader.sees(child.kind, namespace) || !isMadeBy(child, cr)
      ? []
      : [{ cr: child, summary: summaryOf(of, child) }];
  });
  const stages = stagesOf(kind, cr, made, (name) => reader.sees(name, namespace));
  const members = stages.flatMap((stage) => stage.members);
  if (members.length === 0) return '';
  const { phase, release, rollback, services } = (cr['status'] ?? {}) as Partial<Whole>;
  // During an upgrade `status.release` names several releases, so it differs from the release of every service.
  const isMoving = services?.some((service) => service.release !== undefined && service.release !== release) === true;
  const releases = new Map(isMoving ? services?.map((service) => [service.name, service.release]) : []);
  const link = ({ kind: of, name }: Ref): Html =>
    html`<a href="${linkTo({ kind: of, namespace, name })}">${of}/${name}</a>`;
  return html`<section aria-label="Services by phase" id="services">
    <h2>
      Services by phase
      <span class="segments" aria-hidden="true"
        >${members.map((member) => html`<i class="${healthOf(member) ?? 'later'}"></i>`)}</span
      >
      <span class="note"
        >${readyOf(members)} of ${members.length}
        Ready${typeof phase === 'string' && phase !== 'Ready' ? `, in phase ${phase}` : ''}</span
      >
    </h2>
    ${isMoving ? html`<p id="release">The services are changing to a different release, one at a time. Release: <b>${release}</b>. ${rollback === undefined ? '' : `${rollback}.`}</p>` : ''}
    <div class="stages">
      ${stages.map(
        (stage, index) =>
          html`<section
            aria-label="${stage.step}"
            class="${readyOf(stage.members) === stage.members.length ? '' : 'open'}"
          >
            <h3>${index + 1}. ${stage.step} ${stagePill(stage)}</h3>
            ${stage.members.map((member) => card(member, link, (text) => linked(context, reader, cr, text), releases.get(member.name)))}
          </section>`,
      )}
    </div>
  </section>`;
}

/** What the status of a control plane says of it. */
interface Whole {
  readonly phase: string;
  readonly release: string;
  readonly rollback: string;
  readonly services: readonly { readonly name: string; readonly release?: string }[];
}

function card(
  member: Member,
  link: (ref: Ref) => Html,
  text: (message: string) => Html,
  release: string | undefined,
): Html {
  const { kind, name, summary, waitsFor, holdsUp } = member;
  if (summary === undefined)
    return html`<div class="card later">
      <strong>${kind}/${name}</strong> <span class="note">not created yet</span>
    </div>`;
  const isReady = summary.ready === 'True';
  const says = waitsFor === undefined ? text(messageOf(summary)) : html`Waiting for ${link(waitsFor)}`;
  return html`<div class="card ${summary.health}">
    <strong>${link(member)}</strong> ${pill(summary.health)}
    ${release === undefined ? '' : html`<span class="mono">${release}</span>`}
    ${summary.state === 'Ready' ? '' : html`<span class="mono">${summary.state}</span>`}
    ${isReady ? '' : html`<p>${says}</p>`}
    ${isReady || holdsUp.length === 0 ? '' : html`<p class="note">Also affected: ${holdsUp.map((ref, index) => html`${index === 0 ? '' : ', '}${link(ref)}`)}</p>`}
  </div>`;
}

/** The worst that any of them does, and how many are done. */
function stagePill({ members }: Stage): Html {
  const seen = members.flatMap((member) => healthOf(member) ?? []);
  if (seen.length === 0) return html`<span class="note">not started</span>`;
  const order: readonly Health[] = ['actionRequired', 'failed', 'unknown', 'paused', 'active', 'waiting', 'done'];
  const worst = seen.length < members.length ? 'active' : 'done';
  const health = order.find((one) => seen.includes(one) && one !== 'done') ?? worst;
  return pill(health, `${readyOf(members)} of ${members.length}`);
}

function healthOf({ summary }: Member): Health | undefined {
  return summary?.health;
}

function readyOf(members: readonly Member[]): number {
  return members.filter(({ summary }) => summary?.ready === 'True').length;
}
