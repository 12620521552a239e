import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { releaseNamespace, renderMonitoring } from '../monitoring/chart-objects.ts';

it('applies the monitoring values, and links each alert to its runbook', () => {
  const url = 'https://docs.example.org/alerts';
  const values = [`runbookUrl=${url}`, 'labels.release=prometheus', 'disabledAlerts={OpenStackBackupTooOld}'];
  const { objects, service, operatorMonitor, rabbitmqMonitor, rules } = renderMonitoring(
    ...values.flatMap((value) => ['--set', `monitoring.${value}`]),
  );

  for (const { metadata } of objects)
    expect(metadata).toMatchObject({ namespace: releaseNamespace, labels: { release: 'prometheus' } });
  expect(service).toMatchObject({
    metadata: { labels: operatorMonitor.selector.matchLabels },
    spec: { ports: [{ name: operatorMonitor.endpoints[0].port }] },
  });
  expect(rabbitmqMonitor.namespaceSelector).toEqual({ any: true });
  const headings = readFileSync('docs/troubleshooting/alerts.md', 'utf8').match(/(?<=^## ).+/gm) ?? [];
  expect(rules.map(({ annotations }) => annotations.runbook_url)).toEqual(
    headings.filter((name) => name !== 'OpenStackBackupTooOld').map((name) => `${url}#${name.toLowerCase()}`),
  );
});

it.each([
  { value: 'monitoring.serviceMonitor=false', error: /monitoring\.serviceMonitor/ },
  { value: 'monitoring.disabledAlerts={OpenStackTypo}', error: /OpenStackTypo/ },
])('rejects the alerts with $value', ({ value, error }) => {
  // The first line of the error is the command, which also contains the value.
  expect(() => renderMonitoring('--set', value)).toThrow(new RegExp(`execution error.*${error.source}`));
});
