import type { KubeObject } from '../../../../kube/object.ts';
import { isRecord, type JsonObject, recordAt, recordsAt } from '../../json.ts';
import { toCoreV1Event } from '../events.ts';
import { formatTimestampAge } from './duration.ts';
import {
  AGE_COLUMN,
  formatObjectAge,
  tableColumn,
  numberOrZero,
  formatLabelsCell,
  NAME_COLUMN,
  NONE_CELL,
  type TablePrintersByKind,
  stringArrayOrEmpty,
  stringOrEmpty,
  wideTableColumn,
} from './table-printer.ts';

export const CORE_PRINTERS: TablePrintersByKind = {
  Namespace: {
    columns: [NAME_COLUMN, tableColumn('Status'), AGE_COLUMN],
    cells: (object, now) => [
      object.metadata.name,
      stringOrEmpty(recordAt(object, 'status')['phase']),
      formatObjectAge(object, now),
    ],
  },
  Secret: {
    columns: [NAME_COLUMN, tableColumn('Type'), tableColumn('Data'), AGE_COLUMN],
    cells: (object, now) => [
      object.metadata.name,
      stringOrEmpty(object['type']),
      countKeys(object['data']),
      formatObjectAge(object, now),
    ],
  },
  ConfigMap: {
    columns: [NAME_COLUMN, tableColumn('Data'), AGE_COLUMN],
    cells: (object, now) => {
      const size = countKeys(object['data']) + countKeys(object['binaryData']);
      return [object.metadata.name, size, formatObjectAge(object, now)];
    },
  },
  ServiceAccount: {
    columns: [NAME_COLUMN, AGE_COLUMN],
    cells: (object, now) => [object.metadata.name, formatObjectAge(object, now)],
  },
  Lease: {
    columns: [NAME_COLUMN, tableColumn('Holder'), AGE_COLUMN],
    cells: (object, now) => [
      object.metadata.name,
      stringOrEmpty(recordAt(object, 'spec')['holderIdentity']),
      formatObjectAge(object, now),
    ],
  },
  Service: {
    columns: [
      NAME_COLUMN,
      tableColumn('Type'),
      tableColumn('Cluster-IP'),
      tableColumn('External-IP'),
      tableColumn('Port(s)'),
      AGE_COLUMN,
      wideTableColumn('Selector'),
    ],
    cells: serviceCells,
  },
  Event: {
    columns: [
      tableColumn('Last Seen'),
      tableColumn('Type'),
      tableColumn('Reason'),
      tableColumn('Object'),
      wideTableColumn('Subobject'),
      wideTableColumn('Source'),
      tableColumn('Message'),
      wideTableColumn('First Seen'),
      wideTableColumn('Count'),
      { ...NAME_COLUMN, priority: 1 },
    ],
    cells: eventCells,
  },
};

function countKeys(map: unknown): number {
  return isRecord(map) ? Object.keys(map).length : 0;
}

function serviceCells(object: KubeObject, now: number): unknown[] {
  const spec = recordAt(object, 'spec');
  return [
    object.metadata.name,
    stringOrEmpty(spec['type']),
    stringArrayOrEmpty(spec['clusterIPs'])[0] ?? NONE_CELL,
    externalAddress(object),
    recordsAt(spec, 'ports').map(portText).join() || NONE_CELL,
    formatObjectAge(object, now),
    formatLabelsCell(spec['selector']),
  ];
}

function externalAddress(service: KubeObject): string {
  const spec = recordAt(service, 'spec');
  const externalIps = stringArrayOrEmpty(spec['externalIPs']);
  switch (spec['type']) {
    case 'ClusterIP':
    case 'NodePort':
      return externalIps.join() || NONE_CELL;
    case 'ExternalName':
      return stringOrEmpty(spec['externalName']);
    case 'LoadBalancer': {
      const ingress = recordsAt(service, 'status', 'loadBalancer', 'ingress');
      const loadBalancerAddresses = ingress.map(
        (entry) => stringOrEmpty(entry['ip']) || stringOrEmpty(entry['hostname']),
      );
      return (
        [...new Set(loadBalancerAddresses.filter((address) => address !== ''))].sort().concat(externalIps).join() ||
        '<pending>'
      );
    }
    default:
      return '<unknown>';
  }
}

function portText({ port, nodePort, protocol }: JsonObject): string {
  return `${numberOrZero(port)}${numberOrZero(nodePort) > 0 ? `:${numberOrZero(nodePort)}` : ''}/${stringOrEmpty(protocol)}`;
}

function eventCells(object: KubeObject, now: number): unknown[] {
  const event = 'involvedObject' in object ? object : toCoreV1Event(object);
  const firstSeen = formatTimestampAge(event['firstTimestamp'] ?? event['eventTime'], now);
  const { count: seriesCount, lastObservedTime } = recordAt(event, 'series');
  const isSeries = isRecord(event['series']);
  const lastSeen =
    (event['lastTimestamp'] ?? null) === null ? firstSeen : formatTimestampAge(event['lastTimestamp'], now);
  const { kind, name, fieldPath } = recordAt(event, 'involvedObject');
  const source = recordAt(event, 'source');
  return [
    isSeries ? formatTimestampAge(lastObservedTime, now) : lastSeen,
    stringOrEmpty(event['type']),
    stringOrEmpty(event['reason']),
    [stringOrEmpty(kind).toLowerCase(), stringOrEmpty(name)].filter((part) => part !== '').join('/'),
    stringOrEmpty(fieldPath),
    sourceText(
      stringOrEmpty(source['component']) || stringOrEmpty(event['reportingComponent']),
      stringOrEmpty(source['host']) || stringOrEmpty(event['reportingInstance']),
    ),
    stringOrEmpty(event['message']).trim(),
    firstSeen,
    isSeries ? numberOrZero(seriesCount) : numberOrZero(event['count']) || 1,
    event.metadata.name,
  ];
}

function sourceText(component: string, instance: string): string {
  return instance === '' ? component : `${component}, ${instance}`;
}
