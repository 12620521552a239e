import { tlsPort } from '../../engine/ingress-rules.ts';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { SecretTemplate } from '../../engine/secret-template.ts';
import { httpProbes, type ContainerMount, type ContainerOptions } from '../../resources/pods/pod-spec.ts';
import { apiCertificateDirectory, apiPortsForTlsMode, isPlainHttpServed } from '../tls/api-tls.ts';
import { apiCertificateSecretName } from '../tls/served-certificate.ts';
import type { TlsSpec } from '../tls/tls-spec.ts';
import { sizeApiWorkers, type ApiWorkersSpec, type WorkerProfile } from '../config/api-workers.ts';
import { apiCpuRequest, type ApiCpuRequests } from '../config/availability.ts';
import {
  databaseReadinessArguments,
  databaseReadinessProbe,
  type ReadinessOptions,
} from '../database/database-readiness.ts';
import { kollaVenvBinary } from '../pods/service-container.ts';
import { iniTemplate, type IniSections } from '../config/secret-encodings.ts';
import { libraryPatches } from '../patches/library-patches.ts';
import { serverPatches, encodeModules } from '../patches/load.ts';
import { withEffectiveResources, type ContainerRef } from '../../resources/pods/overrides.ts';
import { listenAddress, type IPFamilyScope } from '../../resources/network/ip-family.ts';
import { pythonProgram } from '../../engine/asset.ts';
import { programDirectory } from '../../engine/programs.ts';

const startupScript = pythonProgram(import.meta.url, 'scripts/start_uwsgi.py');
const shutdownScript = pythonProgram(import.meta.url, 'scripts/uwsgi_shutdown.py');

/** The arguments with which uWSGI loads the patches and the shutdown hooks before the application. */
export const uwsgiStartupArguments = [
  ['--pythonpath', programDirectory],
  ['--env', `STARTUP_MODULES=${encodeModules([...serverPatches, libraryPatches['uwsgi-signals'], shutdownScript])}`],
  ['--import', startupScript],
].flat();

interface UwsgiServerOptions {
  readonly module: string;
  readonly port: number;
  /** Passes the server's start time to the application, with the same value in every process. */
  readonly startTime?: boolean;
  /**
   * Set if the API receives very large request bodies, such as disk images, and continues working after it has sent the
   * response.
   */
  readonly handlesLargeTransfers?: boolean;
  /**
   * Set if the application is not thread-safe. uWSGI then loads it once and forks the workers, so that they share
   * memory. The application must therefore not open a connection or start a thread while it loads.
   */
  readonly isSingleThreaded?: boolean;
}

/** Returns the uWSGI configuration for the `-config` Secret. Pass `name` if the service has several servers. */
export function uwsgiConfigFiles<Spec>(
  scope: RenderContext<Spec>,
  server: UwsgiServerOptions,
  name = 'uwsgi.ini',
): FileTemplates {
  return { [name]: renderUwsgiConfig(scope, server, scope.cr.spec as TlsSpec) };
}

/** The HTTP paths of a service's own health checks. `livenessPath` defaults to `startupPath`. */
export interface HealthCheckPaths {
  readonly startupPath: string;
  readonly livenessPath?: string;
}

/** Returns the command, ports, probes, requests and mounts of a container that runs an API under uWSGI. */
export function uwsgiContainerOptions<Spec>(
  scope: RenderContext<Spec>,
  options: ContainerRef & {
    readonly directory: string;
    readonly port: number;
    readonly healthPaths: HealthCheckPaths;
    readonly ini?: string;
    readonly cpuRequests?: ApiCpuRequests | undefined;
    readonly workers?: WorkerProfile | undefined;
    /** Set if the WSGI module monkey-patches with eventlet. `eventletWorkers` is then used instead of `workers`. */
    readonly isEventlet?: boolean;
    /** Omit it if the service has no database. The readiness probe then uses `healthPaths.startupPath`. */
    readonly database?: ReadinessOptions;
  },
): Pick<ContainerOptions, 'command' | 'ports' | 'startup' | 'readiness' | 'liveness' | 'requests'> & {
  readonly mounts: readonly ContainerMount[];
} {
  const { directory, port, healthPaths, isEventlet, database, ini: name = 'uwsgi.ini' } = options;
  const secret = managedResourceName(scope, 'config');
  const tlsSpec = scope.cr.spec as TlsSpec;
  const servesPlainHttp = isPlainHttpServed(tlsSpec);
  const probes = httpProbes(
    servesPlainHttp ? port : tlsPort(port),
    healthPaths.startupPath,
    healthPaths.livenessPath,
    servesPlainHttp ? 'HTTP' : 'HTTPS',
  );
  const sizing = withEffectiveResources(scope as RenderContext<ApiWorkersSpec>, options);
  const workers = sizeApiWorkers(sizing, isEventlet ? eventletWorkers : options.workers);
  return {
    command: [
      kollaVenvBinary('uwsgi'),
      '--ini',
      `${directory}/${name}`,
      '--processes',
      String(workers.count),
      ...uwsgiStartupArguments,
      ...exitWhileLoadingArguments,
      ...(isEventlet ? eventletArguments : []),
      ...(database ? databaseReadinessArguments(scope, database) : []),
    ],
    ports: apiPortsForTlsMode(tlsSpec, port),
    requests: { cpu: apiCpuRequest(scope, options.cpuRequests), memory: workers.memory },
    ...probes,
    ...(database && databaseReadinessProbe(probes)),
    mounts: [
      { path: `${directory}/${name}`, secret, file: name },
      ...(tlsSpec.tls === undefined
        ? []
        : [{ path: apiCertificateDirectory, secret: apiCertificateSecretName(scope) }]),
    ],
  };
}

/**
 * An eventlet application runs with one thread, because eventlet does not support several native threads. This is a
 * command-line argument instead of a `uwsgi.ini` option, so that it changes together with the image.
 */
const eventletArguments = ['--threads', '1'];
const eventletWorkers: WorkerProfile = { minimum: 2, memoryMiB: 160 };

/**
 * Hooks that make a starting process exit on SIGHUP, SIGINT and SIGTERM. It has no requests to finish. uWSGI installs
 * its own handlers only after the start, so the Pod would otherwise keep running until its grace period ends.
 */
const exitWhileLoadingArguments = ['--hook-asap', '--hook-post-fork'].flatMap((hook) =>
  [1, 2, 15].flatMap((signal) => [hook, `unix_signal:${signal} _exit`]),
);

/**
 * The uWSGI settings for an API that transfers disk images. Each transfer occupies a thread and the probes need one
 * too, so the thread count is high. Clients may pause or send large chunks, so the timeouts and the chunk limit exceed
 * their defaults (4 s and 1 MiB).
 */
const transferOptions = {
  threads: 32,
  'socket-timeout': 600,
  // `uwsgi_shutdown.py` limits the long timeout to connections that carry a request.
  'route-run': 'rpcret:mark_connection_used',
  'chunked-input-timeout': 600,
  'chunked-input-limit': 16 * 1024 * 1024,
};

/** Returns the thread settings. Threads prevent one slow request from blocking other requests and the probes. */
function threadOptions(server: Pick<UwsgiServerOptions, 'handlesLargeTransfers' | 'isSingleThreaded'>) {
  if (server.isSingleThreaded === true) return { threads: 1, 'lazy-apps': false };
  return server.handlesLargeTransfers === true ? transferOptions : { threads: 8 };
}

/**
 * Returns the uWSGI options for the TLS listener. Normally a separate router process terminates TLS, because a busy
 * worker could delay the handshake beyond a gateway's ten-second limit. A server for large transfers has spare threads,
 * so its workers terminate TLS themselves.
 */
function tlsListenerOptions(
  scope: IPFamilyScope,
  { port, handlesLargeTransfers: isForTransfers }: Pick<UwsgiServerOptions, 'port' | 'handlesLargeTransfers'>,
): IniSections[string] {
  const listener = `${listenAddress(scope, tlsPort(port))},${apiCertificateDirectory}/tls.crt,${apiCertificateDirectory}/tls.key`;
  if (isForTransfers === true) return { 'https-socket': listener };
  const socket = '/tmp/uwsgi.sock';
  return {
    https: listener,
    socket,
    'http-to': socket,
    'http-timeout': 600,
    'http-buffer-size': 65535,
  };
}

/** Returns the `uwsgi.ini` for one WSGI module. */
export function renderUwsgiConfig(
  scope: IPFamilyScope,
  options: UwsgiServerOptions,
  tlsSpec: TlsSpec = {},
): SecretTemplate {
  return iniTemplate({
    uwsgi: {
      ...(isPlainHttpServed(tlsSpec) ? { 'http-socket': listenAddress(scope, options.port) } : {}),
      ...(tlsSpec.tls === undefined ? {} : tlsListenerOptions(scope, options)),
      module: options.module,
      virtualenv: '/var/lib/kolla/venv',
      master: true,
      'enable-threads': true,
      'lazy-apps': true,
      // A client that pauses within a request for longer than this gets HTTP 400. The default is only 4 s.
      'socket-timeout': 15,
      // Close a connection that carries no request, such as a spare one in a proxy's pool. It would delay draining.
      'http-headers-timeout': 15,
      ...threadOptions(options),
      'thunder-lock': true,
      'die-on-term': true,
      'hook-master-start': 'unix_signal:15 gracefully_kill_them_all',
      'worker-reload-mercy': 80,
      // Make uWSGI exit if the application fails to load, so that the Pod status shows the failure. By default, uWSGI
      // keeps running and returns HTTP 500.
      'need-app': true,
      'buffer-size': 65535,
      // Without this header, keep-alive clients lose requests when a worker closes the connection.
      'add-header': 'Connection: close',
      'log-x-forwarded-for': true,
      ...(options.startTime === true ? { 'start-time': '%t' } : {}),
      // uWSGI would log the URL if a client disconnects early, even for a `donotlog` route whose URL is a credential.
      'ignore-sigpipe': true,
      'ignore-write-errors': true,
      'route-user-agent': '^kube-probe.* donotlog:',
    },
  });
}
