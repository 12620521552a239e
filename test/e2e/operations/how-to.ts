/** Runs the commands of the backup and restore pages against the test cloud. */

import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { afterAll } from 'vitest';
import { parse } from 'yaml';
import type { KubeObject } from '../../../src/kube/object.ts';
import { namespace } from '../guest/cloud.ts';
import { runClusterScript } from '../support/node.ts';
import { commandsUnderHeadings } from '../support/docs-shell.ts';
import { readClusterInfo } from '../support/kubectl.ts';

/** The reader's working directory, which is outside the cluster. */
const directory = mkdtempSync(join(tmpdir(), 'how-to-'));
afterAll(() => rmSync(directory, { recursive: true }));

const pathOf = (page: string): string => `docs/operate/${page}.md`;

/** Starts the S3 server, and saves its credentials and the manifests of the pages in the working directory. */
export function prepareFiles(backupID = 'unknown'): void {
  const endpoint = runClusterScript('s3.sh').trim();
  writeFileSync(join(directory, 'accessKeyID'), 'test-access-key');
  writeFileSync(join(directory, 'secretAccessKey'), 'test-secret-key');
  const text = ['backup', 'restore'].map((page) => readFileSync(pathOf(page), 'utf8')).join('');
  for (const [, name = '', body = ''] of text.matchAll(/```yaml\n +# (\S+)\n([^`]+)/g)) {
    const manifest = body.replace('namespace: openstack', `namespace: ${namespace}`).replace('BACKUP_ID', backupID);
    writeFileSync(join(directory, name), manifest.replace('https://s3.example.org', endpoint));
  }
}

/** Returns a documented manifest with another name and additional spec fields. */
export function variantOf(file: string, name: string, spec: object = {}): KubeObject {
  const manifest = parse(readFileSync(join(directory, file), 'utf8')) as KubeObject;
  return { ...manifest, metadata: { name, namespace }, spec: { ...(manifest['spec'] as object), ...spec } };
}

/** Runs the commands of one section that match `filter`, and resolves to their output. Rejects if one of them fails. */
export async function runSection(page: 'backup' | 'restore', heading: string, filter = /./): Promise<string> {
  const { bin, kubeconfig } = readClusterInfo();
  const env = {
    ...process.env,
    KUBECONFIG: kubeconfig,
    PATH: [resolve('bin'), bin, process.env['PATH']].join(delimiter),
  };
  let output = '';
  for (const text of commandsUnderHeadings(pathOf(page), heading).filter((command) => filter.test(command))) {
    const command = text.replaceAll('-n openstack', `-n ${namespace}`);
    const { stdout } = await promisify(execFile)('bash', ['--norc', '-c', command], { cwd: directory, env });
    console.log(`$ ${command}\n${stdout}`);
    output += stdout;
  }
  return output;
}
