/**
 * Serves the self-subject reviews behind `kubectl auth can-i` and `kubectl auth whoami`. The sandbox allows every
 * request. Returns undefined for other requests.
 */
export function handleSelfSubjectReview(method: string, path: string): object | undefined {
  const response = REVIEW_RESPONSES.find(({ apiVersion, plural }) => path === `/apis/${apiVersion}/${plural}`);
  if (method !== 'POST' || response === undefined) return undefined;
  const { plural: _, ...review } = response;
  return { ...review, metadata: {} };
}

const REVIEW_RESPONSES = [
  {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SelfSubjectAccessReview',
    plural: 'selfsubjectaccessreviews',
    status: { allowed: true, reason: 'The sandbox allows all requests' },
  },
  {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SelfSubjectRulesReview',
    plural: 'selfsubjectrulesreviews',
    status: {
      resourceRules: [{ verbs: ['*'], apiGroups: ['*'], resources: ['*'] }],
      nonResourceRules: [{ verbs: ['*'], nonResourceURLs: ['*'] }],
      incomplete: false,
    },
  },
  {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'SelfSubjectReview',
    plural: 'selfsubjectreviews',
    status: { userInfo: { username: 'sandbox', groups: ['system:masters', 'system:authenticated'] } },
  },
];
