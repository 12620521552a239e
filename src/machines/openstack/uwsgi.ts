import { tlsPort } from '../engine/ingress-rules.ts';
import type { FileTemplates } from '../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../engine/render-context.ts';
import { iniTemplate, type IniSections, type SecretTemplate } from '../engine/secret-template.ts';
import { httpProbes, type ContainerMount, type ContainerOptions } from '../resources/pod-spec.ts';
import { apiCertificateDirectory, apiPortsForTlsMode, isPlainHttpServed } from '../tls/api-tls.ts';
import { apiCertificateSecretName } from '../tls/served-certificate.ts';
import type { TlsSpec } from '../tls/tls-spec.ts';
import { apiCpuRequest } from './availability.ts';
import {
  databaseReadinessFiles,
  databaseReadinessProbe,
  readinessPath,
  type ReadinessOptions,
} from './database-readiness.ts';
import { kollaVenvBinary } from './service-container.ts';

interface UwsgiServerOptions extends ReadinessOptions {
  readonly module: string;
  readonly port: number;
  /** Passes the server's start time to the application, with the same value in every process. */
  readonly startTime?: boolean;
  /**
   * Set if the API receives very large request bodies, such as disk images, and continues working after it has sent the
   * response.
   */
  readonly handlesLargeTransfers?: boolean;
  /** Replaces the default worker settings. */
  readonly processModel?: ProcessModel | undefined;
}

/**
 * Returns the uWSGI configuration and the readiness application for the `-config` Secret. Pass `name` if the service
 * has several servers.
 */
export function uwsgiConfigFiles<Spec>(
  scope: RenderContext<Spec>,
  server: UwsgiServerOptions,
  name = 'uwsgi.ini',
): FileTemplates {
  return {
    [name]: renderUwsgiConfig(server, scope.cr.spec as TlsSpec),
    ...databaseReadinessFiles(scope, server),
  };
}

/** The HTTP paths of a service's own health checks. `livenessPath` defaults to `startupPath`. */
export interface HealthCheckPaths {
  readonly startupPath: string;
  readonly livenessPath?: string;
}

/** Returns the command, ports, probes, requests and mounts of a container that runs an API under uWSGI. */
export function uwsgiContainerOptions<Spec>(
  scope: RenderContext<Spec>,
  options: {
    readonly directory: string;
    readonly port: number;
    readonly healthPaths: HealthCheckPaths;
    readonly ini?: string;
    readonly haCpuRequest?: string | undefined;
    /** Set if the WSGI module applies eventlet's patches. */
    readonly isEventlet?: boolean;
    /** Set to false if the service has no database. The readiness probe then uses `healthPaths.startupPath`. */
    readonly hasDatabase?: boolean;
  },
): Pick<ContainerOptions, 'command' | 'ports' | 'startup' | 'readiness' | 'liveness' | 'requests'> & {
  readonly mounts: readonly ContainerMount[];
} {
  const { directory, port, healthPaths, isEventlet, hasDatabase = true, ini: name = 'uwsgi.ini' } = options;
  const secret = managedResourceName(scope, 'config');
  const file = (fileName: string): ContainerMount => ({ path: `${directory}/${fileName}`, secret, file: fileName });
  const tlsSpec = scope.cr.spec as TlsSpec;
  const servesPlainHttp = isPlainHttpServed(tlsSpec);
  const probes = httpProbes(
    servesPlainHttp ? port : tlsPort(port),
    healthPaths.startupPath,
    healthPaths.livenessPath,
    servesPlainHttp ? 'HTTP' : 'HTTPS',
  );
  // Run the readiness application in the service's Python interpreter, so that shared modules load only once.
  const readinessAppArguments = ['--single-interpreter', '--mount', `${readinessPath}=${directory}/ready.py`];
  const readinessRoute = ['--route', `^${readinessPath}$ setapp:${readinessPath}`];
  return {
    command: [
      kollaVenvBinary('uwsgi'),
      '--ini',
      `${directory}/${name}`,
      ...(isEventlet ? eventletArguments : []),
      ...(hasDatabase ? [...readinessAppArguments, ...readinessRoute] : []),
    ],
    ports: apiPortsForTlsMode(tlsSpec, port),
    requests: { ...apiCpuRequest(scope, options.haCpuRequest), ...(isEventlet ? { memory: '320Mi' } : {}) },
    // mutation-site: api-without-probes
    ...probes,
    ...(hasDatabase && databaseReadinessProbe(probes)),
    mounts: [
      ...[name, ...(hasDatabase ? ['ready.py', 'ready.json'] : [])].map(file),
      ...(tlsSpec.tls === undefined
        ? []
        : [{ path: apiCertificateDirectory, secret: apiCertificateSecretName(scope) }]),
    ],
  };
}

/**
 * The default uWSGI worker settings. Threads prevent one slow request from blocking other requests and the probes.
 *
 * Each process loads the whole application, so uWSGI starts one and adds another only after 60 s of continuous load. It
 * also stops the oldest process after 60 idle seconds. That period must exceed the application's load time, because
 * uWSGI counts a loading process as idle.
 */
const defaultWorkerOptions = { processes: 4, cheaper: 1, 'cheaper-overload': 60, threads: 8 };

/** The uWSGI worker settings for applications that do not work with the default settings. */
export const processModels = {
  /**
   * For an application that is not thread-safe. Several processes replace the threads. uWSGI loads the application once
   * and then forks the processes, so that they share memory. The application must therefore not open a connection or
   * start a thread while it loads.
   */
  singleThreaded: { processes: 4, threads: 1, 'lazy-apps': false },
  /**
   * For an application whose processes also work in the background. uWSGI never stops an idle process, because that
   * process would lose its queued work.
   */
  fixed: { processes: 2, threads: defaultWorkerOptions.threads },
};

/** The name of an entry in `processModels`. */
export type ProcessModel = keyof typeof processModels;

/**
 * Runs an eventlet application in two single-threaded processes, because eventlet does not support several native
 * threads. These settings are command-line arguments instead of `uwsgi.ini` options, so that they change together with
 * the image.
 */
const eventletArguments = ['--threads', '1', '--cheaper', '2'];

/**
 * The uWSGI worker settings for an API that transfers disk images. Each transfer occupies a thread and the probes need
 * one too, so the thread count is high. Idle processes keep running, because they may be importing an image in the
 * background. Clients may pause or send large chunks, so the timeouts and the chunk limit exceed their defaults (4 s
 * and 1 MiB).
 */
const transferWorkerOptions = {
  processes: 2,
  threads: 32,
  'socket-timeout': 600,
  'chunked-input-timeout': 600,
  'chunked-input-limit': 16 * 1024 * 1024,
};

function workerOptions(server: Pick<UwsgiServerOptions, 'handlesLargeTransfers' | 'processModel'>) {
  if (server.processModel !== undefined) return processModels[server.processModel];
  return server.handlesLargeTransfers === true ? transferWorkerOptions : defaultWorkerOptions;
}

/**
 * Returns the uWSGI options for the TLS listener. Normally a separate router process terminates TLS, because a busy
 * worker could delay the handshake beyond a gateway's ten-second limit. A server for large transfers has spare threads,
 * so its workers terminate TLS themselves.
 */
function tlsListenerOptions({
  port,
  handlesLargeTransfers: isForTransfers,
}: Pick<UwsgiServerOptions, 'port' | 'handlesLargeTransfers'>): IniSections[string] {
  const listener = `0.0.0.0:${tlsPort(port)},${apiCertificateDirectory}/tls.crt,${apiCertificateDirectory}/tls.key`;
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
  options: Omit<UwsgiServerOptions, keyof ReadinessOptions>,
  tlsSpec: TlsSpec = {},
): SecretTemplate {
  return iniTemplate({
    uwsgi: {
      ...(isPlainHttpServed(tlsSpec) ? { 'http-socket': `0.0.0.0:${options.port}` } : {}),
      ...(tlsSpec.tls === undefined ? {} : tlsListenerOptions(options)),
      module: options.module,
      virtualenv: '/var/lib/kolla/venv',
      master: true,
      'enable-threads': true,
      'lazy-apps': true,
      // A client that pauses within a request for longer than this gets HTTP 400. The default is only 4 s.
      'socket-timeout': 15,
      ...workerOptions(options),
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
      'route-user-agent': '^kube-probe.* donotlog:',
    },
  });
}
