import { findFailingContainer } from '../../../diagnosis/children.ts';
import { isApiError } from '../../../../kube/errors.ts';
import { listLogSources, type LogSource } from '../../../../kube/pod-log.ts';
import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import type { CachedPod } from '../../../../machines/engine/render-context.ts';
import { html, type Html } from '../../../markup/html.ts';
import { abortSignalForRequest } from '../../context.ts';
import { buildObjectTree, maxShownSiblings } from '../../object-tree.ts';
import { renderEmptyState, renderIcon, renderSearchField, renderSelect, resourcePagePath } from '../components.ts';
import type { ResourceTabContext } from './tab.ts';

/** These limits bound the memory that one request uses in the operator. */
const limits = { tailLines: 1000, limitBytes: 2 ** 20 };
const timeoutMs = 20_000;

/** Returns the value of the query parameter `container` that shows the most relevant log of a Pod, if it has a log. */
export function findDefaultLog(pod: CachedPod): string | undefined {
  const sources = listLogSources(pod);
  const source = sources.find(({ container }) => container === findFailingContainer(pod)) ?? sources[0];
  return source && idOf(source);
}

/** Renders the end of one container's log, which is read with the credentials of the user. */
export async function renderLogsTab(tab: ResourceTabContext): Promise<Html> {
  const { query, href, summary } = tab;
  const { rows, hidden } = await buildObjectTree(tab);
  const pods = rows
    .filter(({ kind }) => kind === 'Pod')
    .toSorted((a, b) => Number(b.health === 'failed') - Number(a.health === 'failed'))
    .map(({ object }) => object);
  const sources = pods.flatMap((pod) => listLogSources(pod));
  if (sources.length === 0)
    return html`<div class="card">
      ${
        hidden.includes('Pod')
          ? renderEmptyState(
              'lock',
              'Permission required',
              `You do not have permission to list Pods in namespace ${summary.namespace}.`,
            )
          : renderEmptyState('inbox', 'No logs', 'This resource has no container that has started.')
      }
    </div>`;
  const id = query['container'] ?? pods.map(findDefaultLog).find(Boolean);
  const run = query['run'] === 'previous' ? 'previous' : 'latest';
  const source = pods.flatMap((pod) => listLogSources(pod, run)).find((each) => idOf(each) === id);
  const shownNames = new Set((await buildObjectTree(tab, maxShownSiblings)).rows.map(({ name }) => name));
  const ids = sources.filter(({ pod }) => shownNames.has(pod) || id?.startsWith(`${pod}/`)).map(idOf);
  const omitted = sources.length - ids.length;
  return html`<div class="card">
    ${omitted > 0 && html`<p class="callout">The list of containers is shortened, with failing Pods first. <a href="${resourcePagePath(summary)}/resources?all=true">Select another Pod</a></p>`}
    <div class="card-header">
      <form class="filter log-filter" method="get" action="${href}" role="search" aria-label="Log" data-auto-submit>
        ${renderSelect(
          'Container',
          'container',
          id,
          ids.map((each) => [each, each]),
        )}
        ${renderSelect('Run', 'run', query['run'], [
          ['', 'Latest'],
          ['previous', 'Previous'],
        ])}
        ${renderSearchField(query['q'] ?? '', 'Text or request ID')}
        <button class="button">${renderIcon('refresh-cw')} Reload</button>
      </form>
    </div>
    ${source === undefined ? renderEmptyState('inbox', 'No log', 'The container has no such run, or its Pod has been deleted. Select another container or run.') : await renderLog(tab, source)}
  </div>`;
}

async function renderLog({ context, request, query }: ResourceTabContext, source: LogSource): Promise<Html> {
  const signal = AbortSignal.any([abortSignalForRequest(request), AbortSignal.timeout(timeoutMs)]);
  let lines: string[];
  try {
    lines = await Array.fromAsync(
      context.logReaderFor(request)(source, { ...limits, previous: source.previous }, signal),
    );
  } catch (error) {
    if (!isApiError(error)) throw error;
    return renderEmptyState(
      error.reason === 'Forbidden' ? 'lock' : 'triangle-alert',
      'Log not available',
      `Cannot ${error.message}.`,
    );
  }
  if (signal.aborted)
    return renderEmptyState('triangle-alert', 'Log not available', 'The request timed out. Check the node of the Pod.');
  const search = query['q']?.toLowerCase() ?? '';
  const shown = lines.filter((line) => line.toLowerCase().includes(search));
  // Each line break had up to two bytes.
  const isTruncated = lines.reduce((bytes, line) => bytes + Buffer.byteLength(line) + 2, 0) >= limits.limitBytes;
  return html`${isTruncated && html`<p class="callout">The newest lines are missing, because the log is too large for this page. Read it with kubectl.</p>`}
    <pre class="yaml log" id="log" tabindex="0"><span>${sanitizeForTerminal(shown.join('\n'))}</span></pre>
    <p class="note">
      Lines shown: ${shown.length}. The page and its search cover the last ${limits.tailLines} lines.
    </p>`;
}

function idOf({ pod, container }: LogSource): string {
  return `${pod}/${container}`;
}
