/** The entry point of the child process that computes one plan for the web UI. See `tools/web/plan-process.ts`. */
import { kinds } from '../machines/index.ts';
import { servePlanRequest } from '../tools/plan/plan-server.ts';

// The bundle is not an ES module, so it cannot use a top-level `await`.
void servePlanRequest(kinds);
