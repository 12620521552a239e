import { expect, it } from 'vitest';
import { buildCrd } from '../codegen/crd.ts';
import { kinds } from '../../machines/index.ts';
import { getCompiledCrdSchema } from '../sandbox/schema/crd-schema.ts';
import { cachedCrdFor } from './frozen-crd.ts';

it.each(kinds)('the simulated CRD of $type.kind equals the generated one, and the sandbox supports it', (kind) => {
  expect(JSON.stringify(cachedCrdFor(kind))).toBe(JSON.stringify(buildCrd(kind)));
  expect(() => getCompiledCrdSchema(cachedCrdFor(kind), kind.type.version)).not.toThrow();
});
