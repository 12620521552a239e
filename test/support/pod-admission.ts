import { ApiError } from '../../src/kube/errors.ts';
import type { SimulatedCluster } from '../../src/tools/sandbox/cluster.ts';

export const rejectedLabel = { rejected: 'true' };

/** Adds an admission policy that rejects new Pods with all of these labels. Returns a function that removes it. */
export function rejectLabeledPods({ api }: SimulatedCluster, labels: Record<string, string> = rejectedLabel) {
  const hook: Parameters<typeof api.admissionHooks.add>[0] = ({ kind }, _, own = {}) => {
    if (kind === 'Pod' && Object.entries(labels).every(([key, value]) => own[key] === value))
      throw new ApiError('Forbidden', 'the policy example rejects this Pod');
  };
  api.admissionHooks.add(hook);
  return () => void api.admissionHooks.delete(hook);
}
