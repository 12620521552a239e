import { parseAllDocuments } from 'yaml';
import type { KubeObject } from '../../src/kube/object.ts';
import { chartPath, helmReleaseName, runHelm } from '../helm-chart/helm.ts';

/** Differs from the default namespace, so that the tests detect a rule that does not follow the release. */
export const releaseNamespace = 'operators';

interface Rule {
  readonly alert: string;
  readonly annotations: { readonly summary: string; readonly runbook_url: string };
}

interface ServiceMonitorSpec {
  readonly namespaceSelector?: object;
  readonly selector: { readonly matchLabels: Record<string, string> };
  readonly endpoints: [{ port: string; honorLabels?: boolean; relabelings: [{ replacement: string }] }];
}

interface PodMonitorSpec extends Pick<ServiceMonitorSpec, 'selector'> {
  readonly podMetricsEndpoints: [{ port: string }];
}

interface Dashboard {
  readonly templating: { readonly list: readonly { type: string; query: string }[] };
  readonly panels: readonly { readonly targets: readonly { expr: string }[] }[];
}

/** Renders all monitoring objects of the chart. `args` are additional arguments for Helm. */
export function renderMonitoring(...args: string[]) {
  const switches = ['serviceMonitor', 'rabbitmqServiceMonitor', 'podMonitor', 'prometheusRule', 'dashboard'];
  const enable = switches.flatMap((name) => ['--set', `monitoring.${name}=true`]);
  const select = ['-n', releaseNamespace, '--show-only', 'templates/monitoring.yaml'];
  const text = runHelm('template', helmReleaseName, chartPath, ...select, ...enable, ...args);
  const objects = parseAllDocuments(text).map((document) => document.toJS() as KubeObject);
  const find = (kind: string, name: string): KubeObject =>
    objects.find((object) => object.kind === kind && object.metadata.name === name)!;
  const operatorMonitor = find('ServiceMonitor', 'openstack-operator')['spec'] as ServiceMonitorSpec;
  const ruleFile = find('PrometheusRule', 'openstack-operator')['spec'] as { groups: [{ rules: Rule[] }] };
  const dashboards = find('ConfigMap', 'openstack-operator-dashboard')['data'] as Record<string, string>;
  return {
    objects,
    service: find('Service', 'openstack-operator-metrics'),
    operatorMonitor,
    rabbitmqMonitor: find('ServiceMonitor', 'openstack-operator-rabbitmq')['spec'] as ServiceMonitorSpec,
    podMonitor: find('PodMonitor', 'openstack-operator-monitor')['spec'] as PodMonitorSpec,
    job: operatorMonitor.endpoints[0].relabelings[0].replacement,
    ruleFile,
    rules: ruleFile.groups[0].rules,
    dashboard: JSON.parse(dashboards['openstack-operator.json']!) as Dashboard,
  };
}
