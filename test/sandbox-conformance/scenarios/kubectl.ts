import { readFileSync } from 'node:fs';
import { requestStep, type RequestStep, type ConformanceSuite } from '../step.ts';

interface RecordedRequest {
  readonly method: RequestStep['method'];
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly as: string;
}

const recorded = JSON.parse(readFileSync(new URL('kubectl.json', import.meta.url), 'utf8')) as RecordedRequest[];

/** Replays the requests of one kubectl session, as recorded by `test/sandbox-conformance/record-kubectl.ts`. */
export const kubectlSuite: ConformanceSuite = {
  name: 'kubectl',
  scenarios: [
    {
      name: 'a recorded kubectl session',
      steps: recorded.map(({ method, path, headers, body, as }) => requestStep(method, path, body, { headers, as })),
    },
  ],
};
