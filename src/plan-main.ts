/** The entry point of the child process that computes one plan for the web UI. See `web/plan-process.ts`. */
import { json } from 'node:stream/consumers';
import { kinds } from './machines/index.ts';
import { createPlan, type PlanRequest } from './plan/plan.ts';
import { PlanError } from './plan/schema.ts';

// The bundle is not an ES module, so it cannot use a top-level `await`.
void json(process.stdin)
  .then((request) => createPlan(kinds, request as PlanRequest))
  .catch((error: unknown) => {
    if (error instanceof PlanError) return { error: error.message };
    throw error;
  })
  .then((result) => process.stdout.write(JSON.stringify(result)));
