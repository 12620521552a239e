import type { V1Probe } from '@kubernetes/client-node';
import { Builtin } from '../../../kube/object.ts';
import { Annotation, Label } from '../../engine/annotations.ts';
import type { Child, Files } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import type { Ini } from '../../engine/text.ts';
import { optional } from '../optional.ts';
import { budget } from '../pods/budget.ts';
import { updatedAfterMigrations } from '../pods/migration.ts';
import { besideImage, directPod, little, type Mount, type Program } from '../pods/pod-spec.ts';
import { service } from '../pods/service.ts';
import { deployment } from '../pods/workload.ts';
import { configFiles } from './config.ts';
import { memberProgram } from './galera-member.ts';
import { localUser } from './mariadb-accounts.ts';
import { memberCount } from './member-count.ts';
import type { Imaged } from './releases.ts';
import { roomAt } from './room.ts';
import { transportOf, transportSecrets } from './transport.ts';

/** What a resource says of its cluster. */
export interface Galera extends Imaged {
  readonly replicas: number;
  readonly galeraEnabled: boolean;
  readonly nodeSelector?: Record<string, string> | undefined;
  readonly tolerations?: readonly object[] | undefined;
}

type Of = Scope<Galera>;

export function isCluster(spec: Galera): boolean {
  return spec.galeraEnabled;
}

export const server = { id: 'server', suffix: '', replicas: (cr: Galera) => cr.replicas };

const certificates = '/etc/mariadb-transport';
const port = 4569;

const alone = { reason: 'NotNeeded', message: 'Galera clustering is disabled' };

/** Passes the cluster UUID in the `discard-cluster-data` annotation to the agents. */
function discardFile({ cr }: Of): Files {
  return { discard: [cr.metadata.annotations?.[Annotation.discardClusterData] ?? ''] };
}

/** Only where there is a cluster. */
function ofCluster(child: Child<Galera>): Child<Galera> {
  return optional(child, (scope) => (isCluster(scope.cr.spec) ? undefined : alone));
}

/** What has to be there before the first member: their certificate, how many they are, and where the proxy finds them. */
export const galeraSecrets: readonly Child<Galera>[] = [
  ...transportSecrets<Galera>(isCluster),
  memberCount<Galera>({ id: 'members', of: server, isCluster, alone, files: discardFile }),
  ofCluster(configFiles<Galera>({ id: 'proxy-config', files: proxyFiles })),
];

/**
 * All write to one member: another's locks are seen as a commit fails. Which one it is the members say, and the proxies ask
 * each of them, so that nobody has to be alive for it but they.
 */
export const galeraProxies: readonly Child<Galera>[] = [
  ofCluster(
    service<Galera>({
      id: 'members-service',
      suffix: 'members',
      to: server.id,
      ports: { mysql: 3306, copy: 4444, galera: 4567, catchup: 4568, state: port },
      headless: true,
    }),
  ),
  budget<Galera>({ of: server.id, replicas: server.replicas, areMembers: true }),
  budget<Galera>({ of: 'proxy', replicas: proxies }),
  ofCluster(
    updatedAfterMigrations(
      deployment<Galera>({
        id: 'proxy',
        replicas: proxies,
        image: proxyImage,
        pod: (scope) =>
          directPod(scope, {
            name: 'haproxy',
            image: proxyImage(scope),
            user: 42454,
            command: ['sh', '-ec', proxyScript],
            ports: { mysql: 3306, health: 8404 },
            mounts: [
              { at: '/etc/haproxy', secret: childName(scope, 'proxy-config') },
              { at: '/etc/members.crt', secret: transportOf(scope), file: 'ca.crt' },
            ],
            startup: { ...asked('/'), periodSeconds: 1, failureThreshold: 60 },
            // Not while another takes over: that a name has no address is remembered.
            readiness: { ...asked('/ready'), periodSeconds: 2, failureThreshold: 15 },
            liveness: { ...asked('/'), periodSeconds: 10, failureThreshold: 3 },
            grace: 40,
            // Every query goes through it.
            requests: { ...little, cpu: '100m' },
            placement: scope.cr.spec,
          }),
      }),
    ),
  ),
];

/** To whom the name of the resource leads: to the server, until proxies have answered once. */
export function servedBy(scope: Of): string {
  if (!isCluster(scope.cr.spec)) return server.id;
  const { namespace, name } = scope;
  const live = scope.lookup.get(Builtin.Service, { namespace, name });
  // A new Service has no traffic to preserve. Selecting the members would send writes to all of them.
  if (live === undefined) return 'proxy';
  const { selector } = (live['spec'] ?? {}) as { selector?: Record<string, string> };
  const there = scope.lookup.get(Builtin.Deployment, { namespace, name: childName(scope, 'proxy') });
  const { readyReplicas = 0 } = (there?.['status'] ?? {}) as { readyReplicas?: number };
  return selector?.[Label.component] === 'proxy' || readyReplicas > 0 ? 'proxy' : server.id;
}

/** Sections of MariaDB's configuration besides those of a single server. */
export function galeraOptions(): Ini {
  const provider = {
    'socket.ssl_cert': `${certificates}/tls.crt`,
    'socket.ssl_key': `${certificates}/tls.key`,
    'socket.ssl_ca': `${certificates}/ca.crt`,
    'gcache.size': '128M',
    // Members agree on who begins by what is in their data, not by whom they last saw.
    'pc.recovery': 'false',
    // So long all writes stand still when one is lost.
    'evs.suspect_timeout': 'PT3S',
    'evs.inactive_timeout': 'PT10S',
  };
  const options = Object.entries(provider).map((option) => option.join('='));
  return {
    mariadbd: {
      binlog_format: 'ROW',
      innodb_autoinc_lock_mode: 2,
      wsrep_on: 'ON',
      wsrep_cluster_name: 'openstack',
      wsrep_provider_options: [`"${options.join(';')}"`],
      wsrep_sst_method: 'mariabackup',
      wsrep_sst_auth: `${localUser}:`,
    },
    // 4: with a certificate that both sides have; 3 asks for the address in it besides.
    sst: {
      encrypt: 4,
      tcert: `${certificates}/tls.crt`,
      tkey: `${certificates}/tls.key`,
      tca: `${certificates}/ca.crt`,
    },
  };
}

export const memberFiles: Files = { 'member.py': [memberProgram] };

const program = ['python3', '/etc/mariadb/member.py'];
/** Each member brings tables of the server's own to its version by itself. */
const beside = [
  'bash',
  '-c',
  'bash /etc/mariadb/check-version.sh || exit; (bash /etc/mariadb/upgrade.sh & bash /etc/mariadb/root-password.sh &); exec "$@"',
  'bash',
];

/** The Pod of a member, besides what every server has. */
export function member(scope: Of): Pick<Program, 'command' | 'env' | 'ports' | 'startup' | 'readiness' | 'liveness'> {
  return {
    command: ['dumb-init', '--single-child', '--', ...beside, ...program],
    env: { MEMBERS: childName(scope, 'members') },
    ports: { mysql: 3306, galera: 4567, state: port },
    // It may wait for the others, or for a copy of all data, as long as it takes.
    startup: { ...says(''), periodSeconds: 1, failureThreshold: 86_400 },
    readiness: { ...says(roomAt('/var/lib/mysql')), periodSeconds: 5, failureThreshold: 1 },
    // What becomes of MariaDB is looked after by the program that starts it.
    liveness: {
      exec: { command: ['sh', '-c', `[ $(($(date +%s) - $(stat -c %Y ${told}))) -lt 60 ]`] },
      periodSeconds: 20,
      failureThreshold: 3,
      timeoutSeconds: 10,
    },
  };
}

export function memberMounts(scope: Of): readonly Mount[] {
  return [
    { at: '/etc/mariadb-members', secret: childName(scope, 'members') },
    { at: certificates, secret: transportOf(scope) },
  ];
}

const told = '/run/mysqld/state';

/** A kubelet writes 25 Events of a Pod, and from then on one in so many seconds. */
const eventSeconds = 300;

/**
 * Fails with the sentence that says what it waits for. Each failure is an Event, by which alone the sentence is known outside:
 * so it does not fail with the same one again, but waits for the next.
 */
function says(besides: string): V1Probe {
  const script = `before=$(cat ${told}.probed 2>/dev/null || true) waited=0
while said=$(cat ${told} 2>/dev/null || echo 'The Galera agent has not started yet'); [ "$said" = "$before" ] && [ $((waited += 1)) -le ${eventSeconds} ]; do sleep 1; done
[ "$said" = Ready ] || { echo "$said" | tee ${told}.probed; exit 1; }
: >${told}.probed
${besides}`;
  return { exec: { command: ['sh', '-ec', script] }, timeoutSeconds: 2 * eventSeconds };
}

/** Three, so that one is left in sight where two nodes do not reach the API server. */
function proxies(cr: Galera): number {
  return isCluster(cr) ? Math.min(cr.replicas, 3) : 0;
}

function proxyImage(scope: Of): string {
  return besideImage(scope, 'mariadb-server', 'haproxy');
}

function asked(path: string): V1Probe {
  return { httpGet: { path, port: 8404, scheme: 'HTTP' }, timeoutSeconds: 3 };
}

/** It asks for whole names alone. As it ends it lets go who is in the middle of something. */
const proxyScript = `DOMAIN=$(awk '/^search/ {print $2}' /etc/resolv.conf)
export DOMAIN
haproxy -db -f /etc/haproxy/haproxy.cfg &
trap 'kill -USR1 $!' TERM
wait $! || true
wait $!
`;

function proxyFiles(scope: Of): Files {
  const members = childName(scope, 'members');
  const most = 5;
  const servers = Array.from({ length: most }, (_, ordinal) => `${scope.name}-${ordinal}`).map(
    (name) => `    server ${name} "${name}.${members}.\${DOMAIN}:3306"`,
  );
  return {
    'haproxy.cfg': [
      `global
    maxconn 4000
    hard-stop-after 20s
defaults
    timeout connect 3s
    timeout client 1h
    timeout server 1h
    # A member whose name is known again counts as up until its first check, and does not listen yet.
    retries 1
    option redispatch 1
resolvers cluster
    parse-resolv-conf
    accepted_payload_size 8192
    hold valid 1s
frontend health
    mode http
    timeout client 5s
    bind :8404
    http-request return status 503 if { path /ready } { nbsrv(mariadb) eq 0 }
    http-request return status 200
listen mariadb
    mode tcp
    bind :3306
    # Who comes while another member takes over is kept waiting, not turned away.
    tcp-request inspect-delay 3s
    tcp-request content accept if { nbsrv(mariadb) gt 0 } || WAIT_END
    option clitcpka
    option srvtcpka
    option httpchk GET /writer
    http-check expect status 200
    default-server resolvers cluster init-addr none check port ${port} check-ssl verify required ca-file /etc/members.crt inter 1s fastinter 300ms fall 2 rise 1 on-marked-down shutdown-sessions
${servers.join('\n')}
`,
    ],
  };
}
