import { expect, it } from 'vitest';
import { logOf } from './logs.ts';

const ended = { exitCode: 1, message: 'no room' };

it.each([
  { state: { running: {} }, query: '', says: 'does not run containers' },
  { state: { terminated: ended }, query: '', says: 'no room' },
  { state: { running: {} }, lastState: { terminated: ended }, query: 'container=api&previous=true', says: 'no room' },
])('tells of a container with $state, asked for "$query": $says', ({ query, says, ...status }) => {
  expect(logOf(podWith(status), new URLSearchParams(query))).toContain(says);
});

it.each([
  { query: 'container=other', says: 'container other is not valid for pod a' },
  { query: 'previous=true', says: 'previous terminated container "api" in pod "a" not found' },
  { query: '', says: 'container "api" in pod "a" is waiting to start' },
])('refuses "$query": $says', ({ query, says }) => {
  expect(() => logOf(podWith({ state: { waiting: {} } }), new URLSearchParams(query))).toThrow(says);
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
