/**
 * Serves the reviews behind `kubectl auth can-i`, `kubectl auth whoami` and the sign-in of the web UI. The sandbox allows
 * every request. Returns undefined for other requests.
 */
export function handleReview(method: string, path: string): object | undefined {
  const response = REVIEW_RESPONSES.find(({ apiVersion, plural }) => path === `/apis/${apiVersion}/${plural}`);
  if (method !== 'POST' || response === undefined) return undefined;
  const { plural: _, ...review } = response;
  return { ...review, metadata: {} };
}

const user = { username: 'sandbox', groups: ['system:masters', 'system:authenticated'] };
const allowed = { allowed: true, reason: 'The sandbox allows all requests' };

const REVIEW_RESPONSES = [
  {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SubjectAccessReview',
    plural: 'subjectaccessreviews',
    status: allowed,
  },
  {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'TokenReview',
    plural: 'tokenreviews',
    status: { authenticated: true, user },
  },
  {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SelfSubjectAccessReview',
    plural: 'selfsubjectaccessreviews',
    status: allowed,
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
    status: { userInfo: user },
  },
];
