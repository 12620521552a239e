import type { KubeObject } from '../../../../kube/object.ts';
import { recordAt, recordsAt } from '../../json.ts';
import {
  AGE_COLUMN,
  formatObjectAge,
  tableColumn,
  numberOrZero,
  formatLabelsCell,
  NAME_COLUMN,
  NONE_CELL,
  type TablePrintersByKind,
  stringOrEmpty,
  wideTableColumn,
} from './table-printer.ts';

export const NETWORK_PRINTERS: TablePrintersByKind = {
  Node: {
    columns: [
      NAME_COLUMN,
      tableColumn('Status'),
      tableColumn('Roles'),
      AGE_COLUMN,
      tableColumn('Version'),
      wideTableColumn('Internal-IP'),
      wideTableColumn('External-IP'),
      wideTableColumn('OS-Image'),
      wideTableColumn('Kernel-Version'),
      wideTableColumn('Container-Runtime'),
    ],
    cells: (node, now) => {
      const info = recordAt(node, 'status', 'nodeInfo');
      const addressCells = [addressOf(node, 'InternalIP'), addressOf(node, 'ExternalIP')];
      const systemCells = ['osImage', 'kernelVersion', 'containerRuntimeVersion'].map((key) =>
        stringOrEmpty(info[key]),
      );
      return [
        node.metadata.name,
        nodeStatusText(node),
        rolesOf(node),
        formatObjectAge(node, now),
        stringOrEmpty(info['kubeletVersion']),
        ...addressCells,
        ...systemCells,
      ];
    },
  },
  EndpointSlice: {
    columns: [NAME_COLUMN, tableColumn('AddressType'), tableColumn('Ports'), tableColumn('Endpoints'), AGE_COLUMN],
    cells: (slice, now) => {
      const ports = formatTruncatedList(
        recordsAt(slice, 'ports').map(({ port }) => String(numberOrZero(port))),
        '<unset>',
      );
      const addresses = formatTruncatedList(
        recordsAt(slice, 'endpoints').flatMap((endpoint) => endpoint['addresses'] as string[]),
        '<unset>',
      );
      return [slice.metadata.name, stringOrEmpty(slice['addressType']), ports, addresses, formatObjectAge(slice, now)];
    },
  },
  Ingress: {
    columns: [
      NAME_COLUMN,
      tableColumn('Class'),
      tableColumn('Hosts'),
      tableColumn('Address'),
      tableColumn('Ports'),
      AGE_COLUMN,
    ],
    cells: (ingress, now) => {
      const { ingressClassName = NONE_CELL, tls } = recordAt(ingress, 'spec');
      const hosts = recordsAt(ingress, 'spec', 'rules').flatMap(({ host }) =>
        host === undefined ? [] : [stringOrEmpty(host)],
      );
      const loadBalancerIngress = recordsAt(ingress, 'status', 'loadBalancer', 'ingress');
      const addresses = loadBalancerIngress.map(({ ip, hostname }) => stringOrEmpty(ip ?? hostname)).join();
      const ports = tls === undefined ? '80' : '80, 443';
      return [
        ingress.metadata.name,
        ingressClassName,
        formatTruncatedList(hosts, '*'),
        addresses,
        ports,
        formatObjectAge(ingress, now),
      ];
    },
  },
  NetworkPolicy: {
    columns: [NAME_COLUMN, tableColumn('Pod-Selector'), AGE_COLUMN],
    cells: (policy, now) => {
      const { matchLabels } = recordAt(policy, 'spec', 'podSelector');
      return [policy.metadata.name, formatLabelsCell(matchLabels), formatObjectAge(policy, now)];
    },
  },
};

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
function formatTruncatedList(list: readonly string[], emptyText: string): string {
  if (list.length === 0) return emptyText;
  const rest = list.length > 3 ? ` + ${list.length - 3} more...` : '';
  return list.slice(0, 3).join() + rest;
}
