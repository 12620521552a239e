import { execFile, execFileSync } from 'node:child_process';
import { basename } from 'node:path';
import { promisify } from 'node:util';
import { toolPath } from '../support/tools.ts';

/** One thing that a scanner does not like, of one object. */
export interface Finding {
  /** The scanner's name of it, and what it says: `CKV_K8S_11: CPU limits should be set`. */
  readonly check: string;
  /** `Deployment/cloud-keystone-api`, or a file. */
  readonly object: string;
}

const ask = promisify(execFile);
const limits = { maxBuffer: 256 * 2 ** 20, encoding: 'utf8' } as const;

/** Runs a program that says by its exit code that it has found something. */
async function json<T>(file: string, args: readonly string[]): Promise<T> {
  const { stdout } = await ask(file, args, limits).catch((error: { stdout?: string }) => {
    if (error.stdout === undefined || error.stdout === '') throw error;
    return { stdout: error.stdout };
  });
  return JSON.parse(stdout) as T;
}

/** github.com/zegl/kube-score: whether workloads are set up to run well. */
export async function kubeScore(files: readonly string[]): Promise<Finding[]> {
  const program = toolPath('kube-score');
  const found = await json<Scored[]>(program, ['score', '-o', 'json', '--kubernetes-version', 'v1.31', ...files]);
  return found.flatMap(({ type_meta: { kind }, object_meta: { name }, checks }) =>
    checks
      .filter(({ skipped, grade }) => !skipped && grade < 7)
      .flatMap(({ check, comments }) =>
        [...new Set((comments ?? []).map(({ summary }) => summary))].map((says) => ({
          check: `${check.id}: ${says}`,
          object: `${kind}/${name}`,
        })),
      ),
  );
}

interface Scored {
  readonly type_meta: { readonly kind: string };
  readonly object_meta: { readonly name: string };
  readonly checks: readonly {
    readonly check: { readonly id: string };
    /** 10 is well, 5 a warning, 1 critical. */
    readonly grade: number;
    readonly skipped: boolean;
    readonly comments: readonly { readonly summary: string }[] | null;
  }[];
}

/** checkov of PyPI: what the benchmarks for Kubernetes and images ask for, and secrets in files. It asks nobody on the network. */
export async function checkov(files: readonly string[]): Promise<Finding[]> {
  const printed = execFileSync('bash', ['cluster/python.sh', 'test/manifest-scans/requirements.txt'], limits);
  const python = printed.trim().split('\n').at(-1) ?? '';
  const what = ['--framework', 'kubernetes', 'dockerfile', 'secrets', '--skip-download', '--compact', '--quiet'];
  const reports = await json<Report | Report[]>(python, ['-m', 'checkov.main', '-f', ...files, ...what, '-o', 'json']);
  return [reports].flat().flatMap(({ results, summary }) => {
    if (summary.parsing_errors > 0) throw new Error(`checkov could not read ${summary.parsing_errors} files`);
    return results.failed_checks.map(({ check_id, check_name, resource, file_path }) => {
      const [kind = '', , name = ''] = resource.split('.');
      const object = kind === '' || name === '' ? basename(file_path) : `${kind}/${name}`;
      return { check: `${check_id}: ${check_name}`, object };
    });
  });
}

interface Report {
  readonly results: {
    readonly failed_checks: readonly { check_id: string; check_name: string; resource: string; file_path: string }[];
  };
  readonly summary: { readonly parsing_errors: number };
}
