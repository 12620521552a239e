import type { KubeObject } from '../../../../kube/object.ts';
import { type JsonObject, recordAt, recordsAt } from '../../json.ts';
import { formatHumanDuration } from './duration.ts';
import {
  AGE_COLUMN,
  formatObjectAge,
  tableColumn,
  numberOrZero,
  NAME_COLUMN,
  NONE_CELL,
  type TablePrintersByKind,
  stringArrayOrEmpty,
  stringOrEmpty,
  wideTableColumn,
} from './table-printer.ts';

const CONTAINER_COLUMNS = [wideTableColumn('Containers'), wideTableColumn('Images')];

export const WORKLOAD_PRINTERS: TablePrintersByKind = {
  Deployment: {
    columns: [
      NAME_COLUMN,
      tableColumn('Ready'),
      tableColumn('Up-to-date'),
      tableColumn('Available'),
      AGE_COLUMN,
      ...CONTAINER_COLUMNS,
      wideTableColumn('Selector'),
    ],
    cells: (object, now) => {
      const { readyReplicas, updatedReplicas, availableReplicas } = recordAt(object, 'status');
      const ready = `${numberOrZero(readyReplicas)}/${desiredReplicas(object)}`;
      const statusCells = [
        ready,
        numberOrZero(updatedReplicas),
        numberOrZero(availableReplicas),
        formatObjectAge(object, now),
      ];
      return [object.metadata.name, ...statusCells, ...containerCells(object), selectorText(object)];
    },
  },
  StatefulSet: {
    columns: [NAME_COLUMN, tableColumn('Ready'), AGE_COLUMN, ...CONTAINER_COLUMNS],
    cells: (object, now) => {
      const ready = `${numberOrZero(recordAt(object, 'status')['readyReplicas'])}/${desiredReplicas(object)}`;
      return [object.metadata.name, ready, formatObjectAge(object, now), ...containerCells(object)];
    },
  },
  ReplicaSet: {
    columns: [
      NAME_COLUMN,
      tableColumn('Desired', 'integer'),
      tableColumn('Current', 'integer'),
      tableColumn('Ready', 'integer'),
      AGE_COLUMN,
      ...CONTAINER_COLUMNS,
      wideTableColumn('Selector'),
    ],
    cells: (object, now) => {
      const { replicas, readyReplicas } = recordAt(object, 'status');
      const statusCells = [
        desiredReplicas(object),
        numberOrZero(replicas),
        numberOrZero(readyReplicas),
        formatObjectAge(object, now),
      ];
      return [object.metadata.name, ...statusCells, ...containerCells(object), selectorText(object)];
    },
  },
  DaemonSet: {
    columns: [
      NAME_COLUMN,
      tableColumn('Desired', 'integer'),
      tableColumn('Current', 'integer'),
      tableColumn('Ready', 'integer'),
      tableColumn('Up-to-date', 'integer'),
      tableColumn('Available', 'integer'),
      tableColumn('Node Selector'),
      AGE_COLUMN,
      ...CONTAINER_COLUMNS,
      wideTableColumn('Selector'),
    ],
    cells: (object, now) => {
      const status = recordAt(object, 'status');
      const counts = [
        'desiredNumberScheduled',
        'currentNumberScheduled',
        'numberReady',
        'updatedNumberScheduled',
        'numberAvailable',
      ].map((name) => numberOrZero(status[name]));
      const nodeLabels = Object.entries(recordAt(object, 'spec', 'template', 'spec', 'nodeSelector'));
      const nodeSelectorText = nodeLabels.map(([key, value]) => `${key}=${stringOrEmpty(value)}`).join() || NONE_CELL;
      return [
        object.metadata.name,
        ...counts,
        nodeSelectorText,
        formatObjectAge(object, now),
        ...containerCells(object),
        selectorText(object),
      ];
    },
  },
  PodDisruptionBudget: {
    columns: [
      NAME_COLUMN,
      tableColumn('Min Available'),
      tableColumn('Max Unavailable'),
      tableColumn('Allowed Disruptions', 'integer'),
      AGE_COLUMN,
    ],
    cells: (object, now) => {
      const { minAvailable = 'N/A', maxUnavailable = 'N/A' } = recordAt(object, 'spec');
      const allowed = numberOrZero(recordAt(object, 'status')['disruptionsAllowed']);
      return [
        object.metadata.name,
        String(minAvailable),
        String(maxUnavailable),
        allowed,
        formatObjectAge(object, now),
      ];
    },
  },
  Job: {
    columns: [
      NAME_COLUMN,
      tableColumn('Status'),
      tableColumn('Completions'),
      tableColumn('Duration'),
      AGE_COLUMN,
      ...CONTAINER_COLUMNS,
      wideTableColumn('Selector'),
    ],
    cells: (object, now) => {
      const statusCells = [
        jobStatus(object),
        completions(object),
        jobDuration(object, now),
        formatObjectAge(object, now),
      ];
      return [object.metadata.name, ...statusCells, ...containerCells(object), selectorText(object)];
    },
  },
};

function desiredReplicas(object: KubeObject): number {
  return numberOrZero(recordAt(object, 'spec')['replicas']);
}

/** Returns the cells of the Containers and Images columns. Each cell is a comma-separated list. */
function containerCells(object: KubeObject): [string, string] {
  const all = recordsAt(object, 'spec', 'template', 'spec', 'containers');
  return [all.map(({ name }) => stringOrEmpty(name)).join(), all.map(({ image }) => stringOrEmpty(image)).join()];
}

function selectorText(object: KubeObject): string {
  const { selector } = recordAt(object, 'spec');
  if (selector === undefined) return NONE_CELL;
  const labels = Object.entries(recordAt(selector, 'matchLabels')).map(([key, value]) => ({ key, values: [value] }));
  const terms = [...labels.map((label) => ({ ...label, operator: 'In' })), ...recordsAt(selector, 'matchExpressions')];
  return terms.sort(byKey).map(termText).join() || NONE_CELL;
}

function byKey(a: JsonObject, b: JsonObject): number {
  return stringOrEmpty(a['key']) < stringOrEmpty(b['key']) ? -1 : 1;
}

function termText({ key, operator, values }: JsonObject): string {
  const sortedValues = stringArrayOrEmpty(values).sort();
  switch (operator) {
    case 'Exists':
      return stringOrEmpty(key);
    case 'DoesNotExist':
      return `!${stringOrEmpty(key)}`;
    case 'NotIn':
      return `${stringOrEmpty(key)} notin (${sortedValues.join()})`;
    default:
      return sortedValues.length === 1
        ? `${stringOrEmpty(key)}=${sortedValues.join()}`
        : `${stringOrEmpty(key)} in (${sortedValues.join()})`;
  }
}

/** Job states in order of precedence. The Status column shows the first one that applies. */
const JOB_STATES = ['Complete', 'Failed', 'Terminating', 'Suspended', 'FailureTarget', 'SuccessCriteriaMet'];

function jobStatus(job: KubeObject): string {
  const conditions = recordsAt(job, 'status', 'conditions');
  const isInState = (state: string): boolean =>
    state === 'Terminating'
      ? job.metadata.deletionTimestamp !== undefined
      : conditions.some(({ type, status }) => type === state && status === 'True');
  return JOB_STATES.find(isInState) ?? 'Running';
}

function completions(job: KubeObject): string {
  const { completions: needed, parallelism } = recordAt(job, 'spec');
  const succeeded = numberOrZero(recordAt(job, 'status')['succeeded']);
  if (typeof needed === 'number') return `${succeeded}/${needed}`;
  return numberOrZero(parallelism) > 1 ? `${succeeded}/1 of ${numberOrZero(parallelism)}` : `${succeeded}/1`;
}

function jobDuration(job: KubeObject, now: number): string {
  const { startTime, completionTime } = recordAt(job, 'status');
  if (typeof startTime !== 'string') return '';
  const end = typeof completionTime === 'string' ? Date.parse(completionTime) : now;
  return formatHumanDuration(end - Date.parse(startTime));
}
