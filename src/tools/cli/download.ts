import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createWriteStream, fstatSync, fsyncSync } from 'node:fs';
import type { Writable } from 'node:stream';

const tailBytes = 1024;

/**
 * Runs a command and copies its standard output to `output`. If `output` is a regular file, it is flushed to disk.
 *
 * @returns The exit code (1 if a signal terminated the command) and the last kilobyte of the output.
 * @throws If the command cannot be started or the output cannot be written, for example because the disk is full.
 */
export async function streamCommandOutput(
  command: string,
  args: readonly string[],
  output: Writable & { readonly fd: number },
): Promise<{ code: number; tail: string }> {
  const isFile = fstatSync(output.fd).isFile();
  // Use a new write stream for a regular file. `process.stdout` stops after a partial write, so it could silently lose
  // the end of the output.
  const sink = isFile ? createWriteStream('', { fd: output.fd, autoClose: false }) : output;
  // Ignore the stream's error event, because the `write` callback below receives the same error.
  sink.on('error', () => {});
  // The credential plugin of kubectl may need the terminal for a prompt.
  const child = spawn(command, args, { stdio: ['inherit', 'pipe', 'inherit'] });
  let tail = Buffer.alloc(0);
  const copy = async (): Promise<void> => {
    for await (const chunk of child.stdout as AsyncIterable<Buffer>) {
      await new Promise<void>((resolve, reject) => sink.write(chunk, (error) => (error ? reject(error) : resolve())));
      tail = Buffer.concat([tail, chunk.subarray(-tailBytes)]).subarray(-tailBytes);
    }
  };
  try {
    await Promise.all([once(child, 'close'), copy()]);
  } finally {
    child.kill();
  }
  if (isFile) fsyncSync(output.fd);
  return { code: child.exitCode ?? 1, tail: tail.toString() };
}
