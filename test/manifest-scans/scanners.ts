import { execFile, execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { promisify } from 'node:util';
import { toolPath } from '../support/tools.ts';

/** One problem that a scanner reports for one object. */
export interface ScanFinding {
  /** The check ID and its message, such as `CKV_K8S_11: CPU limits should be set`. */
  readonly check: string;
  /** An object such as `Deployment/cloud-keystone-api`, or a file name. */
  readonly object: string;
}

const execFileAsync = promisify(execFile);
const execOptions = { maxBuffer: 256 * 2 ** 20, encoding: 'utf8' } as const;

/**
 * Runs a scanner and parses its JSON output. Ignores a non-zero exit code if there is output, because scanners exit
 * that way when they find problems.
 */
async function runForJson<T>(file: string, args: readonly string[]): Promise<T> {
  const { stdout } = await execFileAsync(file, args, execOptions).catch((error: { stdout?: string }) => {
    if (error.stdout === undefined || error.stdout === '') throw error;
    return { stdout: error.stdout };
  });
  return JSON.parse(stdout) as T;
}

/** Runs kube-score (github.com/zegl/kube-score), which checks workloads for reliability and security problems. */
export async function runKubeScore(files: readonly string[]): Promise<ScanFinding[]> {
  const kubeScorePath = toolPath('kube-score');
  const results = await runForJson<KubeScoreResult[]>(kubeScorePath, [
    'score',
    '-o',
    'json',
    '--kubernetes-version',
    'v1.31',
    ...files,
  ]);
  return results.flatMap(({ type_meta: { kind }, object_meta: { name }, checks }) =>
    checks
      .filter(({ skipped, grade }) => !skipped && grade < 7)
      .flatMap(({ check, comments }) =>
        [...new Set((comments ?? []).map(({ summary }) => summary))].map((summary) => ({
          check: `${check.id}: ${summary}`,
          object: `${kind}/${name}`,
        })),
      ),
  );
}

interface KubeScoreResult {
  readonly type_meta: { readonly kind: string };
  readonly object_meta: { readonly name: string };
  readonly checks: readonly {
    readonly check: { readonly id: string };
    /** The grade that kube-score gave the check: 10 is OK, 5 is a warning, and 1 is critical. */
    readonly grade: number;
    readonly skipped: boolean;
    readonly comments: readonly { readonly summary: string }[] | null;
  }[];
}

/**
 * Runs checkov offline. It checks Kubernetes manifests and Dockerfiles against security benchmarks and detects secrets.
 */
export async function runCheckov(files: readonly string[]): Promise<ScanFinding[]> {
  const output = execFileSync('bash', ['cluster/python.sh', 'test/manifest-scans/requirements.txt'], execOptions);
  const python = output.trim().split('\n').at(-1) ?? '';
  const flags = ['--framework', 'kubernetes', 'dockerfile', 'secrets', '--skip-download', '--compact', '--quiet'];
  const reports = await runForJson<CheckovReport | CheckovReport[]>(python, [
    '-m',
    'checkov.main',
    '-f',
    ...files,
    ...flags,
    '-o',
    'json',
  ]);
  return [reports].flat().flatMap(({ results, summary }) => {
    if (summary.parsing_errors > 0) throw new Error(`checkov could not read ${summary.parsing_errors} files`);
    return results.failed_checks.map(({ check_id, check_name, resource, file_abs_path, file_line_range }) => {
      const [kind = '', , name = ''] = resource.split('.');
      const object = kind === '' || name === '' ? basename(file_abs_path) : `${kind}/${name}`;
      // Report a suspected secret with its line, so that accepting one line does not accept the whole file.
      const message = check_id.startsWith('CKV_SECRET_')
        ? readFileSync(file_abs_path, 'utf8').split('\n')[file_line_range[0] - 1]?.trim()
        : check_name;
      return { check: `${check_id}: ${message}`, object };
    });
  });
}

interface CheckovReport {
  readonly results: {
    readonly failed_checks: readonly {
      check_id: string;
      check_name: string;
      resource: string;
      file_abs_path: string;
      file_line_range: readonly [number, number];
    }[];
  };
  readonly summary: { readonly parsing_errors: number };
}
