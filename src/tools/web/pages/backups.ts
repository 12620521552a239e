import { listRootCauses } from '../../diagnosis/problems.ts';
import { formatBytes } from '../../../kube/quantity.ts';
import type { StoredResource } from '../../../machines/engine/status/stored-status.ts';
import { html, type Html } from '../../markup/html.ts';
import type { Authorizer } from '../access/access.ts';
import {
  listVisibleResources,
  listVisibleSummaries,
  requireStateMachine,
  summarizeVisible,
  type WebContext,
} from '../context.ts';
import {
  renderCard,
  renderCommands,
  renderEmptyState,
  renderHtmlTable,
  renderPageHeader,
  renderProblemMessages,
  renderResourceBadge,
  renderResourceLink,
  renderTimestamp,
  withQuery,
} from './components.ts';
import type { WebPage } from './page.ts';
import { renderCauseSection } from './root-causes.ts';

type Resource = StoredResource<
  { controlPlaneRef: string; schedule: string; timeZone: string; suspend: boolean; keep: number },
  Record<
    'backupID' | 'lastBackupID' | 'undoBackupID' | 'nextBackupTime' | 'startTime' | 'completionTime' | 'release',
    string
  > & {
    sizeBytes: number;
  }
>;

const renderID = (id: string | undefined): Html | '' => (id === undefined ? '' : html`<code>${id}</code>`);

/** The tables of the page. Each one also has the columns Name, Namespace and Status. */
const sections: Readonly<
  Record<string, { kind: string; columns: Record<string, (cr: Resource) => Html | string | number> }>
> = {
  Restores: {
    kind: 'OpenStackRestore',
    columns: {
      Backup: ({ status }) => renderID(status?.backupID),
      'Undo backup': ({ status }) => renderID(status?.undoBackupID),
      Started: ({ status }) => renderTimestamp(status?.startTime),
      Ended: ({ status }) => renderTimestamp(status?.completionTime),
    },
  },
  Schedules: {
    kind: 'OpenStackBackupSchedule',
    columns: {
      Schedule: ({ spec }) => renderID(spec?.timeZone ? `${spec.schedule} (${spec.timeZone})` : spec?.schedule),
      Keeps: ({ spec }) => spec?.keep ?? '',
      'Last backup': ({ status }) => renderID(status?.lastBackupID),
      'Next backup': ({ spec, status }) =>
        spec?.suspend === true ? 'Suspended' : renderTimestamp(status?.nextBackupTime),
    },
  },
  Backups: {
    kind: 'OpenStackBackup',
    columns: {
      ID: ({ status }) => renderID(status?.backupID),
      Release: ({ status }) => status?.release ?? '',
      Size: ({ status }) => (status?.sizeBytes === undefined ? '' : formatBytes(status.sizeBytes)),
      Started: ({ status }) => renderTimestamp(status?.startTime),
      Ended: ({ status }) => renderTimestamp(status?.completionTime),
    },
  },
};

/** Renders the restores, schedules and backups that the user may list, newest first. */
export function renderBackupsPage(context: WebContext, authorizer: Authorizer, namespace: string | undefined): WebPage {
  const all: Resource[] = listVisibleResources(context, authorizer, namespace).toSorted((a, b) =>
    (b.metadata.creationTimestamp ?? '').localeCompare(a.metadata.creationTimestamp ?? ''),
  );
  // The database reports an overdue backup, which is also a problem of the schedules of its control plane.
  const overdue = listRootCauses(listVisibleSummaries(context, authorizer, { namespace })).filter(
    ({ problem }) => problem.id === 'BackedUp',
  );
  const listOverdue = ({ kind, metadata, spec }: Resource) =>
    overdue.flatMap(({ problem, reporter }) =>
      kind === 'OpenStackBackupSchedule' &&
      reporter.namespace === metadata.namespace &&
      (reporter.owner ?? reporter).name === spec?.controlPlaneRef
        ? problem
        : [],
    );
  const cards = Object.entries(sections).flatMap(([title, { kind, columns }]) => {
    const rows = all
      .filter((cr) => cr.kind === kind)
      .map((cr) => {
        const own = summarizeVisible(context.view, authorizer, requireStateMachine(context, kind).kind, cr);
        const summary = { ...own, problems: [...own.problems, ...listOverdue(cr)] };
        const status = html`${renderResourceBadge(summary)} ${renderProblemMessages(summary)}`;
        const cells = Object.values(columns).map((cell) => cell(cr));
        return [renderResourceLink(summary), summary.namespace, status, ...cells];
      });
    const headers = ['Name', 'Namespace', 'Status', ...Object.keys(columns)];
    return rows.length === 0 ? [] : renderCard(title, renderHtmlTable(headers, rows));
  });
  const empty = renderEmptyState(
    'database',
    'No backups',
    'No backup or schedule exists, or you do not have permission to list them. Create an OpenStackBackupSchedule.',
  );
  const flag = `-n ${namespace ?? all.find(({ kind }) => kind.startsWith('OpenStackBackup'))?.metadata.namespace ?? 'NAMESPACE'}`;
  const commands = ['backup', 'backup list', 'restore BACKUP'].map((command) => `kubectl openstack ${command} ${flag}`);
  const description = 'The backups that have a resource in the cluster. The storage can contain more.';
  const body = html`${renderPageHeader('Backups', description)}
  ${renderCauseSection(context.view, authorizer, 'Warnings', overdue)}
  ${cards.length === 0 ? html`<div class="card">${empty}</div>` : [...cards, renderCard('Commands', renderCommands(commands))]}`;
  return { title: 'Backups', path: '/backups', streamQuery: withQuery('', { namespace }), body };
}
