/**
 * The DNS servers of Designate (ADR 23). Each Pod runs BIND, which loads all zones from the designate-mdns process of
 * the same Pod. A relay next to each worker stands for all servers, so the pool contains only loopback addresses.
 */

import { Builtin } from '../../../../kube/object.ts';
import type { FileTemplates, ManagedResource } from '../../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { relatedServiceImage } from '../../pods/images.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import { generatedSecret, passwordGenerator } from '../../../resources/data/secret.ts';
import { httpProxyEnv, httpProxyOf } from '../../../resources/network/http-proxy.ts';
import { getLoadBalancerAddress, serviceResource } from '../../../resources/network/service.ts';
import { optionalResource } from '../../../resources/optional-resource.ts';
import {
  infrequentReadiness,
  minimalResourceRequests,
  type AdditionalContainer,
} from '../../../resources/pods/pod-spec.ts';
import type { DesignateSpec } from './spec.ts';
import { usesIPv6 } from '../../../resources/network/ip-family.ts';
import { pythonProgram } from '../../../engine/asset.ts';

type Scope = RenderContext<DesignateSpec>;

/** The port of BIND, and the loopback port of the relay. */
export const dnsPort = 5353;
export const mdnsPort = 5354;
/** The zone that lists all other zones (RFC 9432). */
const catalogZone = 'catalog.designate.invalid.';
const keyId = 'dns-key';
const keyPath = `/etc/designate/${keyId}`;
const bindConfigPath = '/etc/designate/named.conf';
const bindDirectory = '/var/lib/named';

const bindScript = pythonProgram(import.meta.url, 'scripts/run_bind.py');
const relayScript = pythonProgram(import.meta.url, 'scripts/relay.py');

/** The TSIG key with which the relay signs its requests. Any 44 letters and digits are valid base64. */
export const dnsKeySecret = generatedSecret<DesignateSpec>({
  id: keyId,
  keys: { key: passwordGenerator(44) },
  rotate: { target: keyId, restarts: 'self' },
});

const bindOptions = (scope: Scope) => `
controls { };
options {
  directory "${bindDirectory}";
  pid-file none;
  session-keyfile none;
  listen-on port ${dnsPort} { any; };
  listen-on-v6 ${usesIPv6(scope) ? `port ${dnsPort} { any; }` : '{ none; }'};
  version none;
  hostname none;
  recursion no;
  dnssec-validation no;
  minimal-any yes;
  # Limits reflection attacks. A Service can hide all clients behind one address, so no response is dropped: above
  # the limit, each one is truncated, and real clients retry over TCP. The startup probe must not be limited.
  rate-limit { responses-per-second 100; slip 1; exempt-clients { 127.0.0.1; }; };
  notify no;
  allow-query { any; };
  allow-transfer { none; };
  allow-notify { key relay; };
  request-ixfr no;
  serial-query-rate 100;
  transfers-per-ns 10;
  # Catch up soon after a lost NOTIFY or an outage of the database.
  min-refresh-time 30;
  max-refresh-time 300;
  min-retry-time 5;
  max-retry-time 30;
  # A failed TCP connection would make BIND skip mdns for several minutes.
  try-tcp-refresh no;
  catalog-zones {
    zone "${catalogZone}" default-primaries { 127.0.0.1 port ${mdnsPort}; } in-memory yes min-update-interval 1;
  };
};
zone "${catalogZone}" {
  type secondary;
  primaries { 127.0.0.1 port ${mdnsPort}; };
  allow-query { key relay; };
};
`;

/** Returns the configuration of BIND and the key of the relay, as files for the `-config` Secret. */
export function dnsServerFiles(scope: Scope): FileTemplates {
  const key = { secret: managedResourceName(scope, keyId), key: 'key', encoding: 'json' } as const;
  return {
    [keyId]: [key],
    'named.conf': ['key relay { algorithm hmac-sha256; secret "', key, '"; };', bindOptions(scope)],
  };
}

/** Returns Designate's default pool, in the format of `pools.yaml`. */
export function describePool({ nameservers }: DesignateSpec) {
  const relay = { host: '127.0.0.1', port: dnsPort };
  return {
    ns_records: nameservers.map((name, index) => ({ hostname: `${name}.`, priority: index + 1 })),
    nameservers: [relay],
    targets: [{ type: 'bind9', masters: [{ host: '127.0.0.1', port: mdnsPort }], options: relay }],
    catalog_zone: { catalog_zone_fqdn: catalogZone, catalog_zone_refresh: 60 },
  };
}

/** Returns a probe for a process that listens on the loopback address, which the kubelet cannot reach. */
export function udpListenerProbe(port: number) {
  const address = `0100007F:${port.toString(16).toUpperCase()} 00000000`;
  return { exec: { command: ['grep', '-q', address, '/proc/net/udp'] }, timeoutSeconds: 5, ...infrequentReadiness };
}

/** Returns the BIND container. It has no credential of the database, the broker, Keystone or the HTTP proxy. */
export function bindContainer(scope: Scope): AdditionalContainer {
  const run = (...args: string[]) => [kollaVenvBinary('python3'), bindScript, catalogZone, ...args];
  const accepted = scope.checkpoint.handledRequests['acceptedData'];
  const proxy = httpProxyOf(scope.cr);
  return {
    name: 'bind',
    image: relatedServiceImage(scope, 'designate-api', 'designate-backend-bind9'),
    command: run(String(mdnsPort), 'exec', '/usr/sbin/named', '-g', '-n', '2', '-c', bindConfigPath),
    servers: [],
    env: {
      // Replaces the default variables, whose URL can contain a password.
      ...(proxy && httpProxyEnv(proxy)),
      // A restore lowers the serial numbers, and BIND ignores such changes. A new value replaces the Pods.
      ...(accepted?.includes('=') && { ACCEPTED_DATA: accepted }),
    },
    mounts: [
      { path: bindConfigPath, secret: managedResourceName(scope, 'config'), file: 'named.conf' },
      { path: bindDirectory, empty: true },
    ],
    ports: { dns: dnsPort },
    startup: {
      exec: { command: run(String(mdnsPort), 'wait', String(dnsPort)) },
      periodSeconds: 2,
      timeoutSeconds: 300,
      failureThreshold: 6,
    },
    readiness: { tcpSocket: { port: dnsPort }, periodSeconds: 5, timeoutSeconds: 5 },
    requests: minimalResourceRequests,
  };
}

/** Returns the relay, a sidecar of each worker. */
export function relayContainer(scope: Scope, image: string): AdditionalContainer {
  const servers = `${allServersService.name(scope)}.${scope.namespace}.svc`;
  return {
    name: 'relay',
    image,
    command: [kollaVenvBinary('python3'), relayScript, String(dnsPort), servers, String(dnsPort), keyPath],
    servers: [],
    mounts: [{ path: keyPath, secret: managedResourceName(scope, 'config'), file: keyId }],
    readiness: udpListenerProbe(dnsPort),
    requests: minimalResourceRequests,
  };
}

const forPods = { workloadId: 'dns', ports: { dns: dnsPort }, headless: true };
/** Includes the Pods that are still loading their zones, because they must not miss a NOTIFY. */
const allServersService = serviceResource<DesignateSpec>({ ...forPods, id: 'dns-all' });
export const readyServersService = serviceResource<DesignateSpec>({
  ...forPods,
  id: 'dns-ready',
  publishesOnlyReady: () => true,
});

const forClients = { workloadId: 'dns', ports: { dns: 53 }, targetPort: dnsPort, hasUdp: true } as const;
const internalService = serviceResource<DesignateSpec>({ ...forClients, id: 'dns-service', suffix: 'dns' });
const externalService = serviceResource<DesignateSpec>({
  ...forClients,
  id: 'dns-external',
  loadBalancer: { field: 'spec.loadBalancer', settings: ({ loadBalancer = {} }) => loadBalancer },
});

export const dnsServices: readonly ManagedResource<DesignateSpec>[] = [
  allServersService,
  readyServersService,
  internalService,
  optionalResource(externalService, ({ cr }) => (cr.spec.loadBalancer ? undefined : 'spec.loadBalancer is not set')),
];

/** Returns the address that clients query, or undefined if its Service has none yet. */
export function findDnsAddress(scope: Scope): string | undefined {
  const isExternal = scope.cr.spec.loadBalancer !== undefined;
  const name = (isExternal ? externalService : internalService).name(scope);
  const live = scope.lookup.get(Builtin.Service, { namespace: scope.namespace, name });
  return live && (isExternal ? getLoadBalancerAddress(live)?.replaceAll(/[[\]]/g, '') : live.spec?.clusterIP);
}
