import { expect, it } from 'vitest';
import { sizeApiWorkers } from './api-workers.ts';

it.each([
  { spec: {}, count: 1, memory: '192Mi' },
  { spec: { resources: { requests: { cpu: '0' } } }, count: 1, memory: '192Mi' },
  { spec: { resources: { requests: { cpu: '1500m' } } }, count: 2, memory: '384Mi' },
  { spec: { resources: { requests: { cpu: '100m' }, limits: { cpu: 4 } } }, count: 4, memory: '768Mi' },
  { spec: { resources: { limits: { cpu: 64 } } }, count: 8, memory: '1536Mi' },
  { spec: { resources: { limits: { cpu: 4, memory: '512Mi' } } }, count: 2, memory: '384Mi' },
  { spec: { resources: { requests: { cpu: 4, memory: '100Mi' } } }, count: 1, memory: '192Mi' },
  { spec: { apiWorkers: 12, resources: { limits: { cpu: 2 } } }, count: 12, memory: '2304Mi' },
])('$spec gives $count workers', ({ spec, ...expected }) => {
  expect(sizeApiWorkers(spec)).toEqual(expected);
});

it('applies the minimum of a single-threaded API unless apiWorkers is set', () => {
  const profile = { minimum: 4, memoryMiB: 96 };
  expect(sizeApiWorkers({ resources: { limits: { cpu: 2 } } }, profile)).toEqual({ count: 4, memory: '384Mi' });
  expect(sizeApiWorkers({ apiWorkers: 2 }, profile)).toEqual({ count: 2, memory: '384Mi' });
});
