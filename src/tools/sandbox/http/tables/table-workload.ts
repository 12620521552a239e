import type { KubeObject } from '../../../../kube/object.ts';
import { type JsonObject, recordAt, recordsAt, valueAt } from '../../json.ts';
import { formatHumanDuration } from './duration.ts';
import {
  AGE_COLUMN,
  tableColumn,
  numberOrZero,
  NAME_COLUMN,
  NONE_CELL,
  type TablePrintersByKind,
  stringArrayOrEmpty,
  stringOrEmpty,
  wideTableColumn,
  textAt,
  numberAt,
  type TableColumn,
  formatLabelsCell,
} from './table-printer.ts';
import { hasCondition, isTerminating } from '../../controllers/pods.ts';
import { desiredReplicasOf } from '../../controllers/replicas.ts';

const CONTAINER_COLUMNS = [containerColumn('Containers', 'name'), containerColumn('Images', 'image')];
const WIDE_COLUMNS = [...CONTAINER_COLUMNS, wideTableColumn('Selector', selectorText)];
const READY_COLUMN = tableColumn(
  'Ready',
  (object) => `${numberAt('status.readyReplicas')(object)}/${desiredReplicasOf(object)}`,
);

export const WORKLOAD_PRINTERS: TablePrintersByKind = {
  Deployment: {
    columns: [
      NAME_COLUMN,
      READY_COLUMN,
      tableColumn('Up-to-date', numberAt('status.updatedReplicas')),
      tableColumn('Available', numberAt('status.availableReplicas')),
      AGE_COLUMN,
      ...WIDE_COLUMNS,
    ],
  },
  StatefulSet: { columns: [NAME_COLUMN, READY_COLUMN, AGE_COLUMN, ...CONTAINER_COLUMNS] },
  ReplicaSet: {
    columns: [
      NAME_COLUMN,
      tableColumn('Desired', desiredReplicasOf, 'integer'),
      tableColumn('Current', numberAt('status.replicas'), 'integer'),
      tableColumn('Ready', numberAt('status.readyReplicas'), 'integer'),
      AGE_COLUMN,
      ...WIDE_COLUMNS,
    ],
  },
  DaemonSet: {
    columns: [
      NAME_COLUMN,
      tableColumn('Desired', numberAt('status.desiredNumberScheduled'), 'integer'),
      tableColumn('Current', numberAt('status.currentNumberScheduled'), 'integer'),
      tableColumn('Ready', numberAt('status.numberReady'), 'integer'),
      tableColumn('Up-to-date', numberAt('status.updatedNumberScheduled'), 'integer'),
      tableColumn('Available', numberAt('status.numberAvailable'), 'integer'),
      tableColumn('Node Selector', (set) =>
        formatLabelsCell(recordAt(set, 'spec', 'template', 'spec', 'nodeSelector')),
      ),
      AGE_COLUMN,
      ...WIDE_COLUMNS,
    ],
  },
  PodDisruptionBudget: {
    columns: [
      NAME_COLUMN,
      tableColumn('Min Available', (budget) => String(valueAt(budget, 'spec.minAvailable') ?? 'N/A')),
      tableColumn('Max Unavailable', (budget) => String(valueAt(budget, 'spec.maxUnavailable') ?? 'N/A')),
      tableColumn('Allowed Disruptions', numberAt('status.disruptionsAllowed'), 'integer'),
      AGE_COLUMN,
    ],
  },
  Job: {
    columns: [
      NAME_COLUMN,
      tableColumn('Status', jobStatus),
      tableColumn('Completions', completions),
      tableColumn('Duration', jobDuration),
      AGE_COLUMN,
      ...WIDE_COLUMNS,
    ],
  },
};

/** Returns a column that lists one field of each container. */
function containerColumn(name: string, field: string): TableColumn {
  const listContainers = (object: KubeObject) => recordsAt(object, 'spec', 'template', 'spec', 'containers');
  return wideTableColumn(name, (object) => listContainers(object).map(textAt(field)).join());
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
const JOB_STATES = ['Complete', 'Failed', 'Terminating', 'FailureTarget', 'SuccessCriteriaMet'];

function jobStatus(job: KubeObject): string {
  const isInState = (state: string) =>
    state === 'Terminating' ? isTerminating(job) : hasCondition(job['status'], state);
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
