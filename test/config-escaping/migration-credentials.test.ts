import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { connect, createServer } from 'node:tls';
import { afterAll, describe, expect, it } from 'vitest';
import { runSubprocess } from './subprocess.ts';

const folder = mkdtempSync(join(tmpdir(), 'migration-'));
afterAll(() => rmSync(folder, { recursive: true }));

const program = `
import pathlib, sys
from migration_server import install_credentials
install_credentials([bytes.fromhex(seed) for seed in sys.argv[4:]], sys.argv[1], pathlib.Path(sys.argv[2]), sys.argv[3])`;

/** Issues the credentials of a node, and returns a function that reads one of its files. `keys` is in Secret order. */
async function createNode(keys: readonly string[], address = '127.0.0.1') {
  const output = mkdtempSync(join(folder, 'node-'));
  const command = [
    process.env['TEST_PYTHON'] ?? '',
    '-B',
    '-c',
    program,
    address,
    output,
    userInfo().username,
    ...keys,
  ];
  const result = await runSubprocess(command, '', { PYTHONPATH: 'src/machines/kinds/nova/scripts' });
  expect(result).toMatchObject({ code: 0, stderr: '' });
  return (file: string): string => readFileSync(join(output, 'current', file), 'utf8');
}
type Node = Awaited<ReturnType<typeof createNode>>;

/** Returns true if both sides accept a mutual TLS connection to 127.0.0.1. */
async function canConnect(client: Node, server: Node, clientPurpose = 'libvirt'): Promise<boolean> {
  const optionsOf = (node: Node, prefix: string) => ({
    ca: node('libvirt/ca-cert.pem'),
    cert: node(`${prefix}-cert.pem`),
    key: node(`${prefix}-key.pem`),
  });
  const listener = createServer({ ...optionsOf(server, 'libvirt/server'), requestCert: true }, (peer) =>
    peer.end('ok'),
  );
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  const { port } = listener.address() as AddressInfo;
  const socket = connect({ host: '127.0.0.1', port, ...optionsOf(client, `${clientPurpose}/client`) });
  const isAccepted = await new Promise<boolean>((resolve) => {
    socket.on('data', () => resolve(true));
    for (const event of ['error', 'close']) socket.on(event, () => resolve(false));
  });
  socket.destroy();
  listener.close();
  return isAccepted;
}

const [a = '', b = '', c = '', d = ''] = Array.from({ length: 4 }, () => randomBytes(32).toString('hex'));

describe('the migration credentials of a node', () => {
  it('work in both directions while only some nodes have seen a rotation', async () => {
    const [before, after] = [await createNode([b, a]), await createNode([c, a, b])];
    expect([await canConnect(before, after), await canConnect(after, before)]).toEqual([true, true]);
    for (const file of ['ssh/authorized_keys', 'ssh/known_hosts'])
      expect(after(file).split('\n')).toEqual(expect.arrayContaining(before(file).split('\n')));
  });

  it('are rejected after two rotations', async () => {
    expect(await canConnect(await createNode([b, a]), await createNode([d, b, c]))).toBe(false);
  });

  it('are rejected at the address of another node', async () => {
    expect(await canConnect(await createNode([b, a]), await createNode([b, a], '10.0.0.2'))).toBe(false);
  });

  it("do not let QEMU's certificate connect to libvirt", async () => {
    const node = await createNode([b, a]);
    expect(await canConnect(node, node, 'qemu')).toBe(false);
  });
});
