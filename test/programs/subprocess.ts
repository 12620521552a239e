import { spawn } from 'node:child_process';
import { join } from 'node:path';

interface ProcessResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a command in the C locale, like a container that sets no locale. Returns the exit code and the output. */
export async function runSubprocess(
  command: readonly string[],
  input = '',
  env: Record<string, string> = {},
): Promise<ProcessResult> {
  const [program = '', ...args] = command;
  const child = spawn(program, args, { env: { PATH: process.env['PATH'], LC_ALL: 'C', ...env } });
  const collected = { stdout: '', stderr: '' };
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => (collected.stdout += chunk));
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => (collected.stderr += chunk));
  child.stdin.on('error', () => {}); // The process may exit before it reads all input. The exit code reports the failure.
  child.stdin.end(input);
  const code = await new Promise<number | null>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', resolve);
  });
  return { code, ...collected };
}

/** Calls the function named `parser` in reader.py once per argument list, all in one Python process. */
export async function parseWithPython<Parsed>(
  parser: string,
  argumentLists: readonly unknown[][],
  env: Record<string, string> = {},
): Promise<Parsed[]> {
  const python = process.env['TEST_PYTHON'];
  if (python === undefined) throw new Error('TEST_PYTHON is not set. Run this test with `npm run test:integration`.');
  const reader = join(import.meta.dirname, 'reader.py');
  const { code, stdout, stderr } = await runSubprocess([python, reader, parser], JSON.stringify(argumentLists), env);
  if (code !== 0) throw new Error(`reader.py ${parser} exited with code ${code}: ${stderr}`);
  return JSON.parse(stdout) as Parsed[];
}

/** Python code that makes `time.sleep` advance `time.monotonic` without waiting. */
export const virtualTime = `import time
slept = []
time.sleep = slept.append
time.monotonic = lambda: sum(slept)
`;
