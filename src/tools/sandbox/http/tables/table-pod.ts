import type { KubeObject } from '../../../../kube/object.ts';
import { isSidecar } from '../../controllers/pods.ts';
import { isRecord, type JsonObject, recordAt, recordsAt } from '../../json.ts';
import { formatTimestampAge } from './duration.ts';
import {
  AGE_COLUMN,
  formatObjectAge,
  tableColumn,
  numberOrZero,
  NAME_COLUMN,
  NONE_CELL,
  type TablePrinter,
  stringOrEmpty,
  wideTableColumn,
} from './table-printer.ts';

export const POD_PRINTER: TablePrinter = {
  columns: [
    NAME_COLUMN,
    tableColumn('Ready'),
    tableColumn('Status'),
    tableColumn('Restarts'),
    AGE_COLUMN,
    wideTableColumn('IP'),
    wideTableColumn('Node'),
    wideTableColumn('Nominated Node'),
    wideTableColumn('Readiness Gates'),
  ],
  cells: podCells,
  conditions: podConditions,
};

function podCells(pod: KubeObject, now: number): unknown[] {
  const spec = recordAt(pod, 'spec');
  const status = recordAt(pod, 'status');
  const summary = summarizePod(pod);
  const sidecars = recordsAt(spec, 'initContainers').filter(isSidecar).length;
  return [
    pod.metadata.name,
    `${summary.ready}/${recordsAt(spec, 'containers').length + sidecars}`,
    summary.reason,
    summary.restarts > 0 && summary.lastRestart !== ''
      ? `${summary.restarts} (${formatTimestampAge(summary.lastRestart, now)} ago)`
      : `${summary.restarts}`,
    formatObjectAge(pod, now),
    stringOrEmpty(recordsAt(status, 'podIPs')[0]?.['ip']) || NONE_CELL,
    stringOrEmpty(spec['nodeName']) || NONE_CELL,
    stringOrEmpty(status['nominatedNodeName']) || NONE_CELL,
    gatesText(pod),
  ];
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
  const isGated = conditionsOf(pod).some(({ type, reason }) => type === 'PodScheduled' && reason === 'SchedulingGated');
  const fallbackReason = isGated
    ? 'SchedulingGated'
    : stringOrEmpty(status['reason']) || stringOrEmpty(status['phase']);
  const init = summarizeInitContainers(pod);
  const isInitialized = init.reason === '' || hasCondition(pod, 'Initialized');
  const summary = isInitialized ? summarizeContainers(pod, init) : init;
  const reason = summary.reason || fallbackReason;
  if (pod.metadata.deletionTimestamp === undefined) return { ...summary, reason };
  if (status['reason'] === 'NodeLost') return { ...summary, reason: 'Unknown' };
  return isTerminalPhase(pod) ? { ...summary, reason } : { ...summary, reason: 'Terminating' };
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
  return { ...summary, reason: hasCondition(pod, 'Ready') ? 'Running' : 'NotReady' };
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

function conditionsOf(pod: KubeObject): readonly JsonObject[] {
  return recordsAt(pod, 'status', 'conditions');
}

function hasCondition(pod: KubeObject, expectedType: unknown): boolean {
  return conditionsOf(pod).some(({ type, status }) => type === expectedType && status === 'True');
}

function gatesText(pod: KubeObject): string {
  const gates = recordsAt(pod, 'spec', 'readinessGates');
  if (gates.length === 0) return NONE_CELL;
  return `${gates.filter(({ conditionType }) => hasCondition(pod, conditionType)).length}/${gates.length}`;
}

function isTerminalPhase(pod: KubeObject): boolean {
  return podConditions(pod).length > 0;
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
