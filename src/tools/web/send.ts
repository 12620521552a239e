import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { Request, Response } from 'express';

const gzipAsync = promisify(gzip);
/** The minimum size of a response that is compressed. Smaller responses gain too little from compression. */
const minCompressBytes = 4_096;

/**
 * Sends a text response, gzipped if it is large enough and the client accepts gzip. The event stream does not use this
 * function, because compression would buffer its events.
 */
export async function sendTextResponse(
  request: Request,
  response: Response,
  type: string,
  text: string,
): Promise<void> {
  response.type(type).vary('Accept-Encoding');
  if (text.length < minCompressBytes || request.acceptsEncodings('gzip') !== 'gzip') {
    response.send(text);
    return;
  }
  const body = await gzipAsync(text, { level: 1 });
  response.set('Content-Encoding', 'gzip').send(body);
}
