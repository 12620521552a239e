import type { KubeObject } from '../../../../kube/object.ts';
import { type JsonObject, recordAt, recordsAt, valueAt } from '../../json.ts';
import { toCoreV1Event } from '../events.ts';
import { formatTimestampAge } from './duration.ts';
import {
  AGE_COLUMN,
  tableColumn,
  numberOrZero,
  formatLabelsCell,
  NAME_COLUMN,
  NONE_CELL,
  type TablePrintersByKind,
  stringArrayOrEmpty,
  stringOrEmpty,
  wideTableColumn,
  textAt,
} from './table-printer.ts';

export const CORE_PRINTERS: TablePrintersByKind = {
  Namespace: { columns: [NAME_COLUMN, tableColumn('Status', textAt('status.phase')), AGE_COLUMN] },
  Secret: { columns: [NAME_COLUMN, tableColumn('Type', textAt('type')), tableColumn('Data', countKeys), AGE_COLUMN] },
  ConfigMap: { columns: [NAME_COLUMN, tableColumn('Data', countKeys), AGE_COLUMN] },
  ServiceAccount: { columns: [NAME_COLUMN, AGE_COLUMN] },
  Lease: { columns: [NAME_COLUMN, tableColumn('Holder', textAt('spec.holderIdentity')), AGE_COLUMN] },
  Service: {
    columns: [
      NAME_COLUMN,
      tableColumn('Type', textAt('spec.type')),
      tableColumn('Cluster-IP', textAt('spec.clusterIP', NONE_CELL)),
      tableColumn('External-IP', externalAddress),
      tableColumn('Port(s)', (service) => recordsAt(service, 'spec', 'ports').map(portText).join() || NONE_CELL),
      AGE_COLUMN,
      wideTableColumn('Selector', (service) => formatLabelsCell(recordAt(service, 'spec', 'selector'))),
    ],
  },
  Event: {
    columns: [
      tableColumn('Last Seen', lastSeen),
      tableColumn('Type', textAt('type')),
      tableColumn('Reason', textAt('reason')),
      tableColumn('Object', objectText),
      wideTableColumn('Subobject', (event) => eventText(event, 'involvedObject.fieldPath')),
      wideTableColumn('Source', sourceText),
      tableColumn('Message', (event) => eventText(event, 'message').trim()),
      wideTableColumn('First Seen', firstSeen),
      wideTableColumn(
        'Count',
        (event) => valueAt(event, 'series.count') ?? (event['count'] || event['deprecatedCount'] || 1),
      ),
      { ...NAME_COLUMN, priority: 1 },
    ],
  },
};

function countKeys(object: KubeObject): number {
  return Object.keys(recordAt(object, 'data')).length + Object.keys(recordAt(object, 'binaryData')).length;
}

function externalAddress(service: KubeObject): string {
  const externalIps = stringArrayOrEmpty(valueAt(service, 'spec.externalIPs'));
  if (valueAt(service, 'spec.type') !== 'LoadBalancer') return externalIps.join() || NONE_CELL;
  const ingress = recordsAt(service, 'status', 'loadBalancer', 'ingress');
  const addresses = new Set(ingress.flatMap(({ ip, hostname }) => stringOrEmpty(ip || hostname) || []));
  return [...addresses].sort().concat(externalIps).join() || '<pending>';
}

function portText({ port, nodePort, protocol }: JsonObject): string {
  return `${numberOrZero(port)}${numberOrZero(nodePort) > 0 ? `:${numberOrZero(nodePort)}` : ''}/${stringOrEmpty(protocol)}`;
}

/** Reads a field by its core/v1 name from an Event of either API group. */
function eventText(event: KubeObject, path: string): string {
  return textAt(path)('involvedObject' in event ? event : toCoreV1Event(event));
}

function firstSeen(event: KubeObject, now: number): string {
  return formatTimestampAge(eventText(event, 'firstTimestamp') || event['eventTime'], now);
}

function lastSeen(event: KubeObject, now: number): string {
  const time = eventText(event, 'series.lastObservedTime') || eventText(event, 'lastTimestamp');
  return time === '' ? firstSeen(event, now) : formatTimestampAge(time, now);
}

function objectText(event: KubeObject): string {
  const kind = eventText(event, 'involvedObject.kind').toLowerCase();
  return [kind, eventText(event, 'involvedObject.name')].filter(Boolean).join('/');
}

function sourceText(event: KubeObject): string {
  const component = eventText(event, 'source.component') || eventText(event, 'reportingComponent');
  const instance = eventText(event, 'source.host') || eventText(event, 'reportingInstance');
  return instance === '' ? component : `${component}, ${instance}`;
}
