import { expect, it } from 'vitest';
import { simulatedContainerLog } from './logs.ts';

const terminatedState = { exitCode: 1, message: 'no room' };

it.each([
  { state: { running: {} }, query: '', expected: 'does not run containers' },
  { state: { terminated: terminatedState }, query: '', expected: 'no room' },
  {
    state: { running: {} },
    lastState: { terminated: terminatedState },
    query: 'container=api&previous=true',
    expected: 'no room',
  },
])('returns "$expected" for container state $state and query "$query"', ({ query, expected, ...status }) => {
  expect(simulatedContainerLog(podWith(status), new URLSearchParams(query))).toContain(expected);
});

it.each([
  { query: 'container=other', expected: 'container other is not valid for pod a' },
  { query: 'previous=true', expected: 'previous terminated container "api" in pod "a" not found' },
  { query: '', expected: 'container "api" in pod "a" is waiting to start' },
])('rejects query "$query" with: $expected', ({ query, expected }) => {
  expect(() => simulatedContainerLog(podWith({ state: { waiting: {} } }), new URLSearchParams(query))).toThrow(
    expected,
  );
});

function podWith(status: object) {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'a', namespace: 'default' },
    spec: { containers: [{ name: 'api' }] },
    status: { containerStatuses: [{ name: 'api', ...status }] },
  };
}
