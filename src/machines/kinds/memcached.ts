import * as z from 'zod';
import { defineKind } from '../engine/kind.ts';
import { ingressNetworkPolicy, networkPolicyField } from '../resources/network/network-policy.ts';
import { restrictedPodSpec, minimalResourceRequests } from '../resources/pods/pod-spec.ts';
import { serviceResource } from '../resources/network/service.ts';
import { deploymentResource } from '../resources/workloads/workload.ts';
import {
  deletionPolicyField,
  imageField,
  schedulingFields,
  serviceMetadataFields,
  releaseField,
  releaseMatchesImageRules,
} from '../openstack/config/spec-fields.ts';
import { imageFor } from '../openstack/pods/images.ts';
import { openStackOperator } from '../openstack/operator.ts';
import { securityProfileField } from '../resources/security-profile.ts';

const spec = z.strictObject({
  replicas: z
    .int()
    .min(0)
    .max(32)
    .default(1)
    .describe(
      'Number of Memcached Pods. Must be 0 or 1, because Memcached servers do not share their data. Defaults to 1.',
    ),
  image: imageField,
  release: releaseField,
  ...schedulingFields,
  ...serviceMetadataFields,
  securityProfile: securityProfileField,
  networkPolicy: networkPolicyField,
  deletionPolicy: deletionPolicyField,
});

type Spec = z.output<typeof spec>;

/** The Memcached kind, which provides the token cache of the OpenStack services. It stores no persistent data. */
export const memcached = defineKind(
  {
    operator: openStackOperator,
    kind: 'Memcached',
    plural: 'memcacheds',
    description: 'Memcached deploys the cache that the OpenStack services use for authentication tokens.',
    spec,
    rules: [
      ...releaseMatchesImageRules,
      {
        rule: '!has(self.replicas) || self.replicas <= 1',
        message: 'replicas must be 0 or 1, because multiple Memcached servers are not supported yet',
      },
    ],
  },
  {
    version: 1,
    scaleTarget: 'server',
    allowFrom: { dependents: [11211] },
    steps: {
      Deployed: {
        description: 'Memcached is running and accepts connections.',
        completeWhen: 'Pods ready',
        resources: [
          ingressNetworkPolicy<Spec>(),
          serviceResource<Spec>({ id: 'service', suffix: '', workloadId: 'server', ports: { memcached: 11211 } }),
          deploymentResource<Spec>({
            id: 'server',
            suffix: '',
            replicas: (cr) => cr.replicas,
            image: (scope) => imageFor(scope, 'memcached'),
            pod: (scope) =>
              restrictedPodSpec(scope, {
                name: 'memcached',
                image: imageFor(scope, 'memcached'),
                user: 42457,
                command: ['memcached', '-v', '-l', '0.0.0.0', '-p', '11211', '-c', '5000', '-U', '0', '-m', '256'],
                ports: { memcached: 11211 },
                mounts: [{ path: '/tmp', empty: true }],
                readiness: { tcpSocket: { port: 11211 }, periodSeconds: 2, timeoutSeconds: 2 },
                liveness: { tcpSocket: { port: 11211 }, periodSeconds: 10, failureThreshold: 3, timeoutSeconds: 5 },
                requests: minimalResourceRequests,
                scheduling: scope.cr.spec,
              }),
          }),
        ],
      },
    },
  },
);
