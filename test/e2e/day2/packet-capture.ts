import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * Captures the TCP traffic on the node's Pod bridge while `action` runs. Returns the matching packets for each tcpdump
 * filter as a Latin-1 string, with one character per byte.
 * @throws If the kernel dropped packets.
 */
export async function capturePodTraffic(action: () => Promise<void>, filters: readonly string[]): Promise<string[]> {
  execFileSync('bash', ['cluster/deps.sh', 'capture']);
  const folder = mkdtempSync(join(tmpdir(), 'capture-'));
  const file = join(folder, 'pods.pcap');
  const tcpdump = spawn('tcpdump', ['-i', 'oso0', '-Z', 'root', '-B', '65536', '-w', file, 'tcp']);
  const closed = once(tcpdump, 'close');
  let stderrText = '';
  tcpdump.stderr.on('data', (text: Buffer) => (stderrText += text.toString()));
  try {
    await once(tcpdump.stderr, 'data');
    await action().finally(() => tcpdump.kill('SIGINT'));
    await closed;
    if (!/^0 packets dropped by kernel/m.test(stderrText)) throw new Error(`the capture is incomplete: ${stderrText}`);
    const options = { encoding: 'latin1', maxBuffer: 2 ** 29, stdio: 'pipe' } as const;
    return filters.map((filter) => execFileSync('tcpdump', ['-r', file, '-w', '-', filter], options));
  } finally {
    rmSync(folder, { recursive: true });
  }
}
