import { once } from 'node:events';
import { createWriteStream, mkdtempSync, readFileSync, rmSync, writeFileSync, type WriteStream } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { streamCommandOutput } from './download.ts';

async function openFile(flags: string): Promise<WriteStream & { fd: number }> {
  const folder = mkdtempSync(join(tmpdir(), 'download-'));
  writeFileSync(join(folder, 'dump'), '');
  const file = createWriteStream(join(folder, 'dump'), { flags });
  await once(file, 'open');
  onTestFinished(() => {
    file.destroy();
    rmSync(folder, { recursive: true });
  });
  return file as WriteStream & { fd: number };
}

it('copies the whole output and returns its last kilobyte', async () => {
  const file = await openFile('w');
  const { code, tail } = await streamCommandOutput('seq', ['100000'], file);
  const written = readFileSync(file.path, 'utf8');
  expect(written).toBe(Array.from({ length: 100_000 }, (_, index) => `${index + 1}\n`).join(''));
  expect({ code, tail }).toEqual({ code: 0, tail: written.slice(-1024) });
});

it('reports a failure if a signal terminates the command', async () => {
  expect(await streamCommandOutput('sh', ['-c', 'kill $$'], await openFile('w'))).toMatchObject({ code: 1 });
});

it('rejects if the output cannot be written', async () => {
  await expect(streamCommandOutput('seq', ['100000'], await openFile('r'))).rejects.toMatchObject({ code: 'EBADF' });
});
