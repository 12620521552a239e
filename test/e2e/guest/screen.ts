import { on } from 'node:events';
import { text } from 'node:stream/consumers';

/**
 * Reads a console URL from standard input and connects to it as noVNC does (RFC 6143). Prints the screen size and name.
 */

const page = new URL((await text(process.stdin)).trim());
if (!(await (await fetch(page)).text()).includes('noVNC')) throw new Error('the URL does not serve the noVNC page');
const socket = new WebSocket(`wss://${page.host}/${page.searchParams.get('path')}`, 'binary');
socket.binaryType = 'arraybuffer';
const messages = on(socket, 'message', { close: ['close'] });
let unread = Buffer.of();

async function read(bytes: number): Promise<Buffer> {
  while (unread.length < bytes) {
    const { done, value } = await messages.next();
    if (done === true) throw new Error('the console was closed');
    unread = Buffer.concat([unread, Buffer.from((value as [{ data: ArrayBuffer }])[0].data)]);
  }
  const part = unread.subarray(0, bytes);
  unread = unread.subarray(bytes);
  return part;
}

// RFB handshake: echo the protocol version, select the first security type, read its result, and request a shared
// session.
socket.send(new Uint8Array(await read(12)));
socket.send(Uint8Array.of((await read((await read(1)).readUInt8())).readUInt8()));
await read(4);
socket.send(Uint8Array.of(1));
const screen = await read(24);
console.log(`${screen.readUInt16BE(0)}x${screen.readUInt16BE(2)} ${String(await read(screen.readUInt32BE(20)))}`);
socket.close();
