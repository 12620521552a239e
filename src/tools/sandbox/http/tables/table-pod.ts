import type { KubeObject } from '../../../../kube/object.ts';
import { isSidecar, hasCondition, isTerminating, isPodFinished } from '../../controllers/pods.ts';
import { isRecord, type JsonObject, recordAt, recordsAt } from '../../json.ts';
import { formatTimestampAge } from './duration.ts';
import {
  AGE_COLUMN,
  tableColumn,
  numberOrZero,
  NAME_COLUMN,
  NONE_CELL,
  type TablePrinter,
  stringOrEmpty,
  wideTableColumn,
  textAt,
} from './table-printer.ts';

export const POD_PRINTER: TablePrinter = {
  columns: [
    NAME_COLUMN,
    tableColumn('Ready', readyText),
    tableColumn('Status', (pod) => summarizePod(pod).reason),
    tableColumn('Restarts', restartsText),
    AGE_COLUMN,
    wideTableColumn('IP', textAt('status.podIP', NONE_CELL)),
    wideTableColumn('Node', textAt('spec.nodeName', NONE_CELL)),
    wideTableColumn('Nominated Node', textAt('status.nominatedNodeName', NONE_CELL)),
    // The sandbox rejects Pods with readiness gates.
    wideTableColumn('Readiness Gates', () => NONE_CELL),
  ],
  conditions: podConditions,
};

function readyText(pod: KubeObject): string {
  const sidecars = recordsAt(pod, 'spec', 'initContainers').filter(isSidecar);
  return `${summarizePod(pod).ready}/${recordsAt(pod, 'spec', 'containers').length + sidecars.length}`;
}

function restartsText(pod: KubeObject, now: number): string {
  const { restarts, lastRestart } = summarizePod(pod);
  return restarts > 0 && lastRestart !== ''
    ? `${restarts} (${formatTimestampAge(lastRestart, now)} ago)`
    : `${restarts}`;
}

interface PodSummary {
  readonly reason: string;
  readonly ready: number;
  readonly restarts: number;
  /** The termination time of the most recently restarted container, or empty if unknown. */
  readonly lastRestart: string;
}

const EMPTY_SUMMARY: PodSummary = { reason: '', ready: 0, restarts: 0, lastRestart: '' };

/**
 * Computes the READY, STATUS and RESTARTS values. The status comes from the first unfinished init container, or else
 * from the first waiting or terminated container.
 */
function summarizePod(pod: KubeObject): PodSummary {
  const status = recordAt(pod, 'status');
  const init = summarizeInitContainers(pod);
  const isInitialized = init.reason === '' || hasCondition(pod['status'], 'Initialized');
  const summary = isInitialized ? summarizeContainers(pod, init) : init;
  if (isTerminating(pod) && !isPodFinished(pod)) return { ...summary, reason: 'Terminating' };
  return { ...summary, reason: summary.reason || stringOrEmpty(status['reason'] || status['phase']) };
}

interface InitContainerSummary extends PodSummary {
  /**
   * The restarts of sidecar containers. After the Pod is initialized, the RESTARTS column counts sidecars but ignores
   * other init containers.
   */
  readonly sidecars: Pick<PodSummary, 'restarts' | 'lastRestart'>;
}

function summarizeInitContainers(pod: KubeObject): InitContainerSummary {
  const specs = new Map(recordsAt(pod, 'spec', 'initContainers').map((spec) => [spec['name'], spec]));
  let summary = EMPTY_SUMMARY;
  let sidecars = EMPTY_SUMMARY;
  for (const [i, container] of recordsAt(pod, 'status', 'initContainerStatuses').entries()) {
    summary = addRestarts(summary, container);
    const { terminated, waiting } = recordAt(container, 'state');
    const sidecar = isSidecar(specs.get(container['name']));
    if (sidecar) sidecars = addRestarts(sidecars, container);
    if (isRecord(terminated) && numberOrZero(terminated['exitCode']) === 0) continue;
    if (sidecar && container['started'] === true) {
      if (container['ready'] === true) summary = { ...summary, ready: summary.ready + 1 };
      continue;
    }
    return { ...summary, reason: `Init:${initReason(terminated, waiting) ?? `${i}/${specs.size}`}`, sidecars };
  }
  return { ...summary, sidecars };
}

function initReason(terminated: unknown, waiting: unknown): string | undefined {
  if (isRecord(terminated)) return stringOrEmpty(terminated['reason']) || exitText(terminated);
  const reason = stringOrEmpty(recordAt(waiting)['reason']);
  return reason === '' || reason === 'PodInitializing' ? undefined : reason;
}

function summarizeContainers(pod: KubeObject, init: InitContainerSummary): PodSummary {
  let summary: PodSummary = { ...init.sidecars, reason: init.reason, ready: init.ready };
  let isRunning = false;
  // Iterate in reverse, so that the first container's reason takes precedence.
  for (const container of [...recordsAt(pod, 'status', 'containerStatuses')].reverse()) {
    summary = addRestarts(summary, container);
    const { terminated, waiting, running } = recordAt(container, 'state');
    const terminationReason = isRecord(terminated) ? stringOrEmpty(terminated['reason']) || exitText(terminated) : '';
    const reason = stringOrEmpty(recordAt(waiting)['reason']) || terminationReason;
    if (reason !== '') summary = { ...summary, reason };
    else if (container['ready'] === true && isRecord(running)) {
      isRunning = true;
      summary = { ...summary, ready: summary.ready + 1 };
    }
  }
  if (summary.reason !== 'Completed' || !isRunning) return summary;
  return { ...summary, reason: hasCondition(pod['status'], 'Ready') ? 'Running' : 'NotReady' };
}

function addRestarts(summary: PodSummary, container: JsonObject): PodSummary {
  const finishedAt = stringOrEmpty(recordAt(container, 'lastState', 'terminated')['finishedAt']);
  return {
    ...summary,
    restarts: summary.restarts + numberOrZero(container['restartCount']),
    lastRestart: finishedAt > summary.lastRestart ? finishedAt : summary.lastRestart,
  };
}

function exitText({ signal, exitCode }: JsonObject): string {
  return numberOrZero(signal) === 0 ? `ExitCode:${numberOrZero(exitCode)}` : `Signal:${numberOrZero(signal)}`;
}

/**
 * Returns the `conditions` of a Pod's table row. Only a finished Pod has a row condition. Clients use it to filter out
 * completed Pods.
 */
function podConditions(pod: KubeObject): object[] {
  const phase = recordAt(pod, 'status')['phase'];
  if (phase !== 'Succeeded' && phase !== 'Failed') return [];
  return [{ type: 'Completed', status: 'True', reason: phase, message: COMPLETION_MESSAGES[phase] }];
}

const COMPLETION_MESSAGES = {
  Succeeded: 'The pod has completed successfully.',
  Failed: 'The pod failed.',
};
