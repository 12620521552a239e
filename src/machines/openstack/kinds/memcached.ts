import * as z from 'zod';
import { imagePinsField } from '../pods/image-tags.ts';
import { Builtin } from '../../../kube/object.ts';
import { asset, shellCommand } from '../../engine/asset.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import { secretDigest } from '../../resources/data/secret.ts';
import { ingressNetworkPolicy, networkPolicyField } from '../../resources/network/network-policy.ts';
import {
  podAntiAffinityFor,
  restrictedPodSpec,
  memoryLimitEnv,
  minimalResourceRequests,
  type ContainerOptions,
} from '../../resources/pods/pod-spec.ts';
import { serviceResource } from '../../resources/network/service.ts';
import { deploymentResource } from '../../resources/workloads/workload.ts';
import {
  deletionPolicyField,
  imageField,
  schedulingFields,
  serviceMetadataFields,
  releaseField,
  releaseMatchesImageRules,
} from '../config/spec-fields.ts';
import { withRestartByRestore } from '../restore-state.ts';
import { imageFor } from '../pods/images.ts';
import { openStackOperator } from '../operator.ts';
import { cacheServers, memcachedHosts, memcachedSuffix } from '../clients/cache.ts';
import { withCertificateReload } from '../tls/certificate-reload.ts';
import { certificateWithDedicatedCA } from '../tls/internal-certificate.ts';
import { optionalResource, optionalWorkload } from '../../resources/optional-resource.ts';
import type { ManagedResource } from '../../engine/managed-resource.ts';
import { defineKindWithOverrides } from '../../resources/pods/override-check.ts';
import { usesIPv6, wildcardAddress } from '../../resources/network/ip-family.ts';
import { withDataGuards } from '../../resources/data/data-guard.ts';

const startScript = asset(import.meta.url, 'scripts/start_memcached.sh');

const maxServers = 3;

const spec = z.strictObject({
  replicas: z
    .int()
    .min(0)
    .max(maxServers)
    .default(1)
    .describe(
      'Number of Memcached servers, each in its own Pod. The APIs distribute their cached tokens across all servers. A change restarts the services that use them. Defaults to 1.',
    ),
  image: imageField,
  imagePins: imagePinsField,
  release: releaseField,
  ...schedulingFields,
  ...serviceMetadataFields,
  networkPolicy: networkPolicyField,
  deletionPolicy: deletionPolicyField,
});

type Spec = z.output<typeof spec>;
type Scope = RenderContext<Spec>;

const certificates = [
  certificateWithDedicatedCA<Spec>({
    usage: 'peer',
    id: cacheServers.services.certificate,
    // A new certificate for each added server would restart all services, which present it as clients.
    dnsNames: ({ name, namespace }) => memcachedHosts(name, namespace, maxServers),
  }),
  certificateWithDedicatedCA<Spec>({
    usage: 'peer',
    id: cacheServers.keystone.certificate,
    qualifier: 'Identity',
    dnsNames: ({ name, namespace }) => memcachedHosts(name, namespace, 1),
  }),
];

const additionalIndexes = Array.from({ length: maxServers - 1 }, (_, index) => index + 1);

/** The Memcached kind, which provides the token cache of the OpenStack services. It stores no persistent data. */
export const memcached = defineKindWithOverrides(
  {
    operator: openStackOperator,
    kind: 'Memcached',
    plural: 'memcacheds',
    description: 'Memcached deploys the cache that the OpenStack services use for authentication tokens.',
    spec,
    rules: releaseMatchesImageRules,
  },
  withDataGuards<Spec>([{ writers: ['server'], fields: [] }], {
    version: 1,
    scaleTarget: 'server',
    allowFrom: {
      dependents: [cacheServers.services.port],
      otherKinds: { Keystone: [cacheServers.keystone.port] },
    },
    workflows: certificates.map(({ caRollover }) => caRollover),
    status: (scope) => ({ replicas: countPods(scope) }),
    steps: {
      Deployed: {
        actor: 'deploy',
        description: 'Memcached is running and accepts connections.',
        completeWhen: 'Pods ready',
        resources: [
          ingressNetworkPolicy<Spec>(),
          ...certificates.flatMap(({ secrets }) => secrets),
          serviceResource<Spec>({
            id: 'service',
            suffix: '',
            workloadId: 'server',
            ports: (scope) =>
              Object.fromEntries(serverContainers(scope).flatMap(({ ports = {} }) => Object.entries(ports))),
          }),
          serverDeployment({
            id: 'server',
            suffix: '',
            replicas: (cr) => Math.min(cr.replicas, 1),
            image: (scope) => imageFor(scope, 'memcached'),
            blockedBy: checkCertificatesExist,
            pod: (scope) => {
              const [main, ...sidecars] = serverContainers(scope);
              return restrictedPodSpec(scope, { ...main, sidecars });
            },
          }),
          ...additionalIndexes.flatMap(additionalServer),
        ],
      },
    },
  }),
);

/** Declares the Deployment of a server. A restore deletes its Pod to empty the cache. */
function serverDeployment(options: Parameters<typeof deploymentResource<Spec>>[0]): ManagedResource<Spec> {
  return withRestartByRestore(deploymentResource(options));
}

/**
 * Declares the Service and the Deployment of a server after the first. A StatefulSet would not replace the Pod of a lost
 * node. These Pods have no server for Keystone, which uses only the first Pod (ADR 16).
 */
function additionalServer(index: number): ManagedResource<Spec>[] {
  const id = memcachedSuffix(index);
  const isEnabled = (cr: Spec): boolean => index < cr.replicas;
  const container = (scope: Scope) => serverContainer(scope, 'services');
  const service = serviceResource<Spec>({
    id: `${id}-service`,
    suffix: id,
    workloadId: id,
    ports: (scope) => container(scope).ports ?? {},
  });
  const deployment = serverDeployment({
    id,
    replicas: () => 1,
    isAuxiliary: true,
    image: (scope) => imageFor(scope, 'memcached'),
    blockedBy: checkCertificatesExist,
    pod: (scope) => {
      const pod = restrictedPodSpec(scope, container(scope));
      // The scheduler also applies these terms in reverse, so the earlier servers need no change.
      const terms = ['server', ...additionalIndexes.slice(0, index - 1).map(memcachedSuffix)].flatMap(
        (earlier) =>
          podAntiAffinityFor(scope, earlier, 'Preferred').affinity?.podAntiAffinity
            ?.preferredDuringSchedulingIgnoredDuringExecution ?? [],
      );
      const podAntiAffinity = { preferredDuringSchedulingIgnoredDuringExecution: terms };
      return { ...pod, affinity: { ...pod.affinity, podAntiAffinity } };
    },
  });
  return [
    optionalResource(service, ({ cr }) => (isEnabled(cr.spec) ? undefined : `spec.replicas is less than ${index + 1}`)),
    optionalWorkload(deployment, isEnabled),
  ];
}

/** Returns the number of Pods of all servers, for `kubectl scale`. */
function countPods(scope: Scope): number {
  return [0, ...additionalIndexes]
    .map((index) => ({ namespace: scope.namespace, name: managedResourceName(scope, memcachedSuffix(index)) }))
    .reduce((sum, ref) => sum + (scope.lookup.get(Builtin.Deployment, ref)?.status?.replicas ?? 0), 0);
}

function checkCertificatesExist(scope: Scope) {
  const name = Object.values(cacheServers)
    .map(({ certificate }) => managedResourceName(scope, certificate))
    .find((secret) => secretDigest(scope, { secret, key: 'tls.crt' }) === undefined);
  if (name === undefined) return undefined;
  const message = `Deployment/${scope.name} is waiting for the certificate in Secret/${name}`;
  return { unknown: { reason: 'Waiting', message, involvedObject: { kind: 'Secret', name } } } as const;
}

function serverContainers(scope: Scope): [ContainerOptions, ContainerOptions] {
  return [serverContainer(scope, 'services'), serverContainer(scope, 'keystone')];
}

function serverContainer(scope: Scope, server: keyof typeof cacheServers): ContainerOptions {
  const { port, certificate } = cacheServers[server];
  const path = '/etc/memcached';
  // Mode 2 rejects a client that has no certificate from the CA.
  const options = `ssl_chain_cert=${path}/tls.crt,ssl_key=${path}/tls.key,ssl_ca_cert=${path}/ca.crt,ssl_verify_mode=2`;
  // Without an address, Memcached listens on both IP families. With `::`, it would reject IPv4.
  const listenOption = usesIPv6(scope) ? [] : ['-l', wildcardAddress(scope)];
  // With `-v`, Memcached would log each probe as a failed handshake.
  const command = ['memcached', ...listenOption, '-p', String(port), '-c', '5000', '-U', '0'];
  return withCertificateReload({
    name: server === 'services' ? 'memcached' : `memcached-${server}`,
    image: imageFor(scope, 'memcached'),
    user: 42457,
    command: shellCommand(startScript, ...command, '--enable-ssl', '-o', options),
    env: memoryLimitEnv,
    ports: { [server]: port },
    tlsListeners: [{ port, directory: path, protocol: 'memcached' }],
    mounts: [
      { path: '/tmp', empty: true },
      { path, secret: managedResourceName(scope, certificate) },
    ],
    readiness: { tcpSocket: { port }, periodSeconds: 2, timeoutSeconds: 2 },
    liveness: { tcpSocket: { port }, periodSeconds: 10, failureThreshold: 3, timeoutSeconds: 5 },
    requests: minimalResourceRequests,
    scheduling: scope.cr.spec,
  });
}
