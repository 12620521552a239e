import type { KubeObject } from '../../../../kube/object.ts';
import { recordAt, recordsAt, valueAt } from '../../json.ts';
import {
  AGE_COLUMN,
  tableColumn,
  formatLabelsCell,
  NAME_COLUMN,
  NONE_CELL,
  type TablePrintersByKind,
  stringOrEmpty,
  wideTableColumn,
  textAt,
  numberAt,
} from './table-printer.ts';

export const NETWORK_PRINTERS: TablePrintersByKind = {
  Node: {
    columns: [
      NAME_COLUMN,
      tableColumn('Status', nodeStatusText),
      tableColumn('Roles', rolesOf),
      AGE_COLUMN,
      tableColumn('Version', textAt('status.nodeInfo.kubeletVersion')),
      wideTableColumn('Internal-IP', (node) => addressOf(node, 'InternalIP')),
      wideTableColumn('External-IP', (node) => addressOf(node, 'ExternalIP')),
      wideTableColumn('OS-Image', textAt('status.nodeInfo.osImage')),
      wideTableColumn('Kernel-Version', textAt('status.nodeInfo.kernelVersion')),
      wideTableColumn('Container-Runtime', textAt('status.nodeInfo.containerRuntimeVersion')),
    ],
  },
  EndpointSlice: {
    columns: [
      NAME_COLUMN,
      tableColumn('AddressType', textAt('addressType')),
      tableColumn('Ports', (slice) => formatTruncatedList(recordsAt(slice, 'ports').map(numberAt('port')))),
      tableColumn('Endpoints', (slice) =>
        formatTruncatedList(recordsAt(slice, 'endpoints').flatMap(({ addresses }) => addresses)),
      ),
      AGE_COLUMN,
    ],
  },
  Ingress: {
    columns: [
      NAME_COLUMN,
      tableColumn('Class', textAt('spec.ingressClassName', NONE_CELL)),
      tableColumn('Hosts', ingressHosts),
      tableColumn('Address', ingressAddresses),
      tableColumn('Ports', (ingress) => (valueAt(ingress, 'spec.tls') === undefined ? '80' : '80, 443')),
      AGE_COLUMN,
    ],
  },
  NetworkPolicy: {
    columns: [
      NAME_COLUMN,
      tableColumn('Pod-Selector', (policy) => formatLabelsCell(recordAt(policy, 'spec', 'podSelector', 'matchLabels'))),
      AGE_COLUMN,
    ],
  },
};

function ingressHosts(ingress: KubeObject): string {
  const hosts = recordsAt(ingress, 'spec', 'rules').flatMap(({ host }) => host ?? []);
  return formatTruncatedList(hosts, '*');
}

function ingressAddresses(ingress: KubeObject): string {
  const entries = recordsAt(ingress, 'status', 'loadBalancer', 'ingress');
  return entries.map(({ ip, hostname }) => ip ?? hostname).join();
}

function nodeStatusText(node: KubeObject): string {
  const ready = recordsAt(node, 'status', 'conditions').find(({ type }) => type === 'Ready');
  const readiness = ready?.['status'] === 'True' ? 'Ready' : ready === undefined ? 'Unknown' : 'NotReady';
  return recordAt(node, 'spec')['unschedulable'] === true ? `${readiness},SchedulingDisabled` : readiness;
}

function rolesOf({ metadata: { labels = {} } }: KubeObject): string {
  const prefix = 'node-role.kubernetes.io/';
  const roles = Object.keys(labels).flatMap((key) => (key.startsWith(prefix) ? [key.slice(prefix.length)] : []));
  return roles.sort().join() || NONE_CELL;
}

function addressOf(node: KubeObject, type: string): string {
  return stringOrEmpty(
    recordsAt(node, 'status', 'addresses').find((address) => address['type'] === type)?.['address'] ?? NONE_CELL,
  );
}

/** Formats the first three items, followed by the number of remaining items. */
function formatTruncatedList(list: readonly unknown[], emptyText = '<unset>'): string {
  if (list.length === 0) return emptyText;
  const rest = list.length > 3 ? ` + ${list.length - 3} more...` : '';
  return list.slice(0, 3).join() + rest;
}
