import { buffer } from 'node:stream/consumers';
import { deserialize } from 'node:v8';
import type { KindDefinition } from '../../machines/engine/kind.ts';
import { createPlan, type PlanRequest } from './plan.ts';
import { PlanError } from './schema.ts';

/** Reads one request from standard input, and prints its plan or its `PlanError` as JSON. See `web/plan-process.ts`. */
export async function servePlanRequest(kinds: readonly KindDefinition[]): Promise<void> {
  const request = deserialize(await buffer(process.stdin)) as PlanRequest;
  const result = await createPlan(kinds, request).catch((error: unknown) => {
    if (error instanceof PlanError) return { error: error.message };
    throw error;
  });
  process.stdout.write(JSON.stringify(result));
}
