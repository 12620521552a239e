import { gunzipSync, gzipSync } from 'node:zlib';

/** The size limit of a decompressed value, in bytes. Other clients can write the field that holds the value. */
export const maxDecompressedBytes = 1_572_864;

/** Encodes a value for a string field of a Kubernetes object, as Base64 of gzipped JSON. */
export function compressJson(value: unknown): string {
  return gzipSync(JSON.stringify(value)).toString('base64');
}

/** Decodes the result of `compressJson`. Returns undefined if the text is damaged or its content is too large. */
export function decompressJson(text: string): unknown {
  try {
    return JSON.parse(gunzipSync(Buffer.from(text, 'base64'), { maxOutputLength: maxDecompressedBytes }).toString());
  } catch {
    return undefined;
  }
}
