import type { Files } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { ini, type Ini, type Text } from '../../engine/text.ts';
import { tlsPort } from '../../engine/reached.ts';
import { shareOfApi } from '../availability.ts';
import { apiUsesEventlet, releaseFor, type Imaged } from '../data/releases.ts';
import { apiCertificateOf } from '../tls/served.ts';
import { answersPlain, portsOf, tlsDirectory } from '../tls/api-tls.ts';
import type { Secured } from '../spec.ts';
import { httpProbes, type Mount, type Program } from './pod-spec.ts';
import { bin } from './program.ts';
import { asksDatabase, readyPath, readyScript, type Asking } from './ready.ts';

interface Server extends Asking {
  readonly module: string;
  readonly port: number;
  /** Tells the application when the server began, as the same number in each process. */
  readonly startTime?: boolean;
  /** Whether bodies are as large as disks, and work goes on after the answer. */
  readonly transfers?: boolean;
}

/** What a service under uwsgi reads, for the Secret `-config`; `name` where it has several servers. */
export function uwsgiFiles<Spec>(scope: Scope<Spec>, server: Server, name = 'uwsgi.ini'): Files {
  return { [name]: uwsgi(server, scope.cr.spec as Secured), 'ready.py': [readyScript(scope, server)] };
}

/** Paths that the application answers by itself; `alive` is `up` unless said otherwise. */
export interface Answers {
  readonly up: string;
  readonly alive?: string;
}

/** The server as a program. */
export function uwsgiProgram<Spec>(
  scope: Scope<Spec>,
  part: { readonly directory: string; readonly port: number; readonly answers: Answers; readonly ini?: string },
): Pick<Program, 'command' | 'ports' | 'startup' | 'readiness' | 'liveness' | 'requests'> & {
  readonly mounts: readonly Mount[];
} {
  const { directory, port, answers, ini: name = 'uwsgi.ini' } = part;
  const secret = childName(scope, 'config');
  const file = (each: string): Mount => ({ at: `${directory}/${each}`, secret, file: each });
  const secured = scope.cr.spec as Secured;
  const isPlain = answersPlain(secured);
  const probes = httpProbes(isPlain ? port : tlsPort(port), answers.up, answers.alive, isPlain ? 'HTTP' : 'HTTPS');
  // In the application's own interpreter, or all that both load would be there twice.
  const beside = ['--single-interpreter', '--mount', `${readyPath}=${directory}/ready.py`];
  const isEventlet = apiUsesEventlet(scope.kind, releaseFor(scope as Scope<Imaged>));
  return {
    command: [
      bin('uwsgi'),
      '--ini',
      `${directory}/${name}`,
      ...(isEventlet ? eventletArguments : []),
      ...beside,
      '--route',
      `^${readyPath}$ setapp:${readyPath}`,
    ],
    ports: portsOf(secured, port),
    requests: { ...shareOfApi(scope), ...(isEventlet ? { memory: '320Mi' } : {}) },
    // mutation-site: api-without-probes
    ...probes,
    ...asksDatabase(probes),
    mounts: [
      file(name),
      file('ready.py'),
      ...(secured.tls === undefined ? [] : [{ at: tlsDirectory, secret: apiCertificateOf(scope) }]),
    ],
  };
}

/**
 * Threads keep one slow request from blocking other requests and the probes. Each process loads the whole application, so
 * uWSGI starts with one and adds another only after 60 s of continuous load. It removes the oldest process after 60 idle
 * seconds and counts a process that is still loading as idle, so this period must exceed the loading time.
 */
const requests = { processes: 4, cheaper: 1, 'cheaper-overload': 60, threads: 8 };

/**
 * An application that eventlet patches must not run in several native threads, so it gets two processes instead. These
 * options are arguments because they must change together with the image, and the configuration file does not.
 */
const eventletArguments = ['--threads', '1', '--cheaper', '2'];

/**
 * A transfer has a thread for as long as it takes, and probes need one, too. No process is ended for being idle: an import
 * may go on in it. Who sends may stop for a while (4 s by default), and in pieces larger than 1 MiB.
 */
const transfers = {
  processes: 2,
  threads: 32,
  'socket-timeout': 600,
  'chunked-input-timeout': 600,
  'chunked-input-limit': 16 * 1024 * 1024,
};

/**
 * A worker shakes hands only when it is free, and gateways wait ten seconds for that. So uwsgi's router does it, a process of
 * its own; not before transfers, which have threads to spare.
 */
function underTLS({ port, transfers: isForTransfers }: Pick<Server, 'port' | 'transfers'>): Ini[string] {
  const served = `0.0.0.0:${tlsPort(port)},${tlsDirectory}/tls.crt,${tlsDirectory}/tls.key`;
  if (isForTransfers === true) return { 'https-socket': served };
  const socket = '/tmp/uwsgi.sock';
  return {
    https: served,
    socket,
    'http-to': socket,
    'http-timeout': 600,
    'http-buffer-size': 65535,
    'socket-timeout': 15,
  };
}

/** uwsgi for one WSGI module. */
export function uwsgi(part: Omit<Server, keyof Asking>, secured: Secured = {}): Text {
  return ini({
    uwsgi: {
      ...(answersPlain(secured) ? { 'http-socket': `0.0.0.0:${part.port}` } : {}),
      ...(secured.tls === undefined ? {} : underTLS(part)),
      module: part.module,
      virtualenv: '/var/lib/kolla/venv',
      master: true,
      ...(part.transfers === true ? transfers : requests),
      'enable-threads': true,
      'lazy-apps': true,
      'thunder-lock': true,
      'die-on-term': true,
      'hook-master-start': 'unix_signal:15 gracefully_kill_them_all',
      'worker-reload-mercy': 80,
      // Without an application it would answer 500 for ever; so it ends, and the Pod says why.
      'need-app': true,
      'buffer-size': 65535,
      // Clients that keep a connection otherwise lose requests when a worker closes it.
      'add-header': 'Connection: close',
      'log-x-forwarded-for': true,
      ...(part.startTime === true ? { 'start-time': '%t' } : {}),
      'route-user-agent': '^kube-probe.* donotlog:',
    },
  });
}
