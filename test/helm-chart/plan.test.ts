import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { runCli } from '../../src/tools/cli/run.ts';
import { Plan } from '../../src/tools/plan/schema.ts';
import { createTestCli } from '../support/cli.ts';
import { toolCacheDir } from '../support/tools.ts';
import { chartPath, helmReleaseName, runHelm } from './helm.ts';

const folder = mkdtempSync(join(tmpdir(), 'plan-'));
afterAll(() => rmSync(folder, { recursive: true }));

function write(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

const database = `apiVersion: openstack.k8s.io/v1alpha1
kind: MariaDB
metadata:
  name: db
  namespace: cloud
  annotations:
spec:
  storage: { storageClassName: fast }
`;

const unrelated = `# This document has only a comment.
---
---
apiVersion: v1
kind: List
items:
  - { apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: { name: fast }, provisioner: example.org/fast,
      volumeBindingMode: WaitForFirstConsumer }
  - { apiVersion: v1, kind: Secret, metadata: { name: grafana, namespace: monitoring }, stringData: { a: b } }
  - { apiVersion: k8s.mariadb.com/v1alpha1, kind: MariaDB, metadata: { name: db, namespace: cloud } }
`;

/** Plans the step from the first stream to the second. */
async function plan(before: string, after: string): Promise<Plan> {
  let output = '';
  const cli = createTestCli({} as never, (text) => void (output += text));
  const files = ['--from', write('old.yaml', before), '-f', write('new.yaml', after)];
  await runCli(['plan', '-n', 'cloud', ...files, '-o', 'json'], cli);
  expect(output).toMatch(/^{/);
  return Plan.parse(JSON.parse(output));
}

const listChanges = ({ changes }: Plan): string[] => changes.map(({ action, object }) => `${action} ${object}`).sort();

it('plans the output of helm template', async () => {
  const chart = join(folder, 'site');
  // The generated chart has a Deployment, a Service, a ServiceAccount and a test hook.
  runHelm('create', chart);
  write('site/templates/unrelated.yaml', unrelated);
  write('site/templates/cloud.yaml', `{{- if .Values.cloud }}\n${database}{{- end }}\n`);
  write(
    'site/templates/hook.yaml',
    'apiVersion: batch/v1\nkind: Job\nmetadata:\n  generateName: a-\n  annotations: { helm.sh/hook: pre-install }\n',
  );
  write(
    'site/templates/labels.yaml',
    'apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n  namespace: {{ .Values.unset }}\n  labels:\n    a: b\n    a: c\n',
  );
  const operator = runHelm('template', helmReleaseName, chartPath, '-n', 'system', '--set', 'crds.enabled=false');
  const render = (values: string) => runHelm('template', 'site', chart, '-n', 'cloud', '--set', values) + operator;

  const result = await plan(render('replicaCount=1'), render('replicaCount=2,cloud=true'));
  expect(listChanges(result)).toEqual(['create MariaDB/db', 'update Deployment/site']);
  expect(result).toMatchObject({ result: 'Change', workloads: [{ object: 'StatefulSet/db', action: 'create' }] });
});

it('plans the output of kubectl kustomize', async () => {
  write('cloud.yaml', database);
  write('unrelated.yaml', unrelated);
  const render = (resources: string, value: string): string => {
    const generator = `secretGenerator: [{ name: a, namespace: cloud, literals: [password=${value}] }]`;
    write('kustomization.yaml', `resources: [${resources}]\n${generator}\n`);
    return execFileSync(join(toolCacheDir, 'bin', 'kubectl'), ['kustomize', folder], { encoding: 'utf8' });
  };

  const result = await plan(render('cloud.yaml, unrelated.yaml', 'one'), render('unrelated.yaml', 'two'));
  // The MariaDB of the other operator has the same name, and must not hide the deletion.
  expect(listChanges(result)).toEqual([
    expect.stringMatching(/^create Secret\/a-/),
    'delete MariaDB/db',
    expect.stringMatching(/^delete Secret\/a-/),
  ]);
});
