import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';

/** A minimal HTTP client for the API server under test. It does not retry requests or interpret responses. */
export interface ApiServerTarget {
  readonly name: string;
  send(request: HttpRequest): Promise<HttpResponse>;
  /** Starts a streaming request. Resolves when the response headers arrive. */
  open(request: HttpRequest): Promise<HttpStream>;
  /** The maximum time to wait for a condition to become true. */
  readonly waitTimeoutMs: number;
  close(): Promise<void>;
}

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
}

export interface HttpResponseHead {
  readonly status: number;
  readonly contentType: string;
  readonly warnings: readonly string[];
}

export interface HttpResponse extends HttpResponseHead {
  readonly text: string;
}

export interface HttpStream extends HttpResponseHead {
  /** The complete lines received so far. */
  readonly lines: readonly string[];
  readonly ended: boolean;
  close(): void;
}

export interface ConnectionOptions {
  readonly url: string;
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string };
}

const REQUEST_TIMEOUT_MS = 40_000;

/** Creates a keep-alive HTTP client, or an HTTPS client if `tls` is set. `end` closes its sockets. */
export function createHttpConnection({
  url,
  tls,
}: ConnectionOptions): Pick<ApiServerTarget, 'send' | 'open'> & { end(): void } {
  const agent = tls === undefined ? new HttpAgent({ keepAlive: true }) : new HttpsAgent({ keepAlive: true, ...tls });
  return {
    send: async (request) => {
      const response = await startRequest(request);
      const chunks: Buffer[] = [];
      for await (const chunk of response) chunks.push(chunk as Buffer);
      return { ...responseHead(response), text: Buffer.concat(chunks).toString() };
    },
    open: async (request) => {
      const response = await startRequest(request);
      const lines: string[] = [];
      const stream = { ...responseHead(response), lines, ended: false, close: () => void response.destroy() };
      let partialLine = '';
      response.on('data', (chunk: Buffer) => {
        const parts = (partialLine + chunk.toString()).split('\n');
        partialLine = parts.pop() ?? '';
        lines.push(...parts.filter((line) => line !== ''));
      });
      response.on('error', () => {});
      response.on('close', () => {
        if (partialLine !== '') lines.push(partialLine);
        stream.ended = true;
      });
      return stream;
    },
    end: () => agent.destroy(),
  };

  function startRequest({ method, path, headers, body }: HttpRequest): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const sendRequest = tls === undefined ? httpRequest : httpsRequest;
      const length = body === undefined ? {} : { 'Content-Length': String(Buffer.byteLength(body)) };
      const outgoing = sendRequest(
        new URL(url + encodeURI(path)),
        { method, agent, headers: { ...headers, ...length } },
        resolve,
      );
      outgoing.setTimeout(REQUEST_TIMEOUT_MS, () =>
        outgoing.destroy(new Error(`no response within ${REQUEST_TIMEOUT_MS / 1000} s`)),
      );
      outgoing.once('error', reject);
      outgoing.end(body);
    });
  }
}

function responseHead({ statusCode, headers, headersDistinct }: IncomingMessage): HttpResponseHead {
  return {
    status: statusCode ?? 0,
    contentType: headers['content-type'] ?? '',
    warnings: headersDistinct['warning'] ?? [],
  };
}
