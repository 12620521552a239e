import type { V1PodSpec } from '@kubernetes/client-node';
import type { Files } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import type { Unknown } from '../applied.ts';
import { directPod, little, type Program } from '../pods/pod-spec.ts';
import { bin } from '../pods/program.ts';
import { networkIn, ovnFiles, ovnPaths, type Network } from './ovn-client.ts';

/** There once OVN knows of it, in the memory that every container has. */
const entered = '/dev/shm/entered';

/**
 * A compute that pretends has no ovn-controller, and Neutron binds no port to a host that OVN does not know. This program
 * stands in for one: it enters the host into the southbound database, and says now and then that it lives. It gets the
 * paths of its key, its certificate and the authority for a database that asks who it is, and none for another.
 */
function program([key = '', certificate = '', authority = '']: readonly string[]): string {
  const plain = 'socket.create_connection((host, int(port)), 10)';
  const [ssl, trusting, connected] =
    key === ''
      ? ['', '', plain]
      : [
          'ssl, ',
          `trusted = ssl.create_default_context(cafile='${authority}')
trusted.check_hostname = False
trusted.load_cert_chain('${certificate}', '${key}')
`,
          `trusted.wrap_socket(${plain})`,
        ];
  return `import json, os, signal, socket, ${ssl}sys, time

host, port = os.environ['SOUTHBOUND'].rsplit(':', 1)
name = os.environ['HOSTNAME']
ours = [['name', '==', name]]
${trusting}

def transact(*operations):
    with ${connected} as connection:
        connection.sendall(json.dumps({'method': 'transact', 'params': ['OVN_Southbound', *operations], 'id': 0}).encode())
        said = b''
        while True:
            more = connection.recv(65536)
            said += more
            try:
                results = json.loads(said).get('result')
            except ValueError:
                if more:
                    continue
                raise ConnectionError('The OVN southbound database closed the connection')
            wrong = [result for result in results or [{'error': 'no result'}] if result and 'error' in result]
            if wrong:
                raise RuntimeError(json.dumps(wrong))
            return results


def gone():
    return [{'op': 'delete', 'table': table, 'where': ours} for table in ('Chassis', 'Chassis_Private')]


def enter():
    address = socket.gethostbyname(name)
    transact(
        *gone(),
        {'op': 'insert', 'table': 'Encap', 'row': {'type': 'geneve', 'ip': address, 'chassis_name': name}, 'uuid-name': 'encap'},
        {'op': 'insert', 'table': 'Chassis', 'row': {'name': name, 'hostname': name, 'encaps': ['named-uuid', 'encap']}, 'uuid-name': 'chassis'},
        {'op': 'insert', 'table': 'Chassis_Private', 'row': {'name': name, 'chassis': ['named-uuid', 'chassis']}},
    )
    print(f'Registered {name} as a simulated OVN chassis in {host}. It does not forward traffic.', flush=True)


def live():
    rows = transact({'op': 'select', 'table': 'SB_Global', 'where': [], 'columns': ['nb_cfg']})[0]['rows']
    seen = {'nb_cfg': rows[0]['nb_cfg'] if rows else 0, 'nb_cfg_timestamp': int(time.time() * 1000)}
    if transact({'op': 'update', 'table': 'Chassis_Private', 'where': ours, 'row': seen})[0]['count'] == 0:
        enter()
        live()


def end(*_):
    transact(*gone())
    sys.exit(0)


signal.signal(signal.SIGTERM, end)
while True:
    try:
        live()
        open('${entered}', 'w').close()
    except (OSError, RuntimeError) as error:
        print(error, flush=True)
    time.sleep(20)
`;
}

/** The network of a Nova whose computes pretend, which it knows by its Neutron. */
function networkOfChassis<Spec>(scope: Scope<Spec>): Network | undefined {
  const { ovnRef } = (scope.peer('network').object?.['spec'] ?? {}) as { ovnRef?: string };
  return ovnRef === undefined ? undefined : networkIn(ovnRef, scope.resource('OVNNetwork', ovnRef));
}

/**
 * Holds the configuration while an existing OVNNetwork reports no address, for example after a restore without statuses.
 * Rendering it in that state would remove the client certificate of the chassis.
 */
export function missingChassisAddress<Spec>(scope: Scope<Spec>): Unknown | undefined {
  const network = networkOfChassis(scope);
  if (network === undefined || network.southboundDBAddresses !== undefined) return undefined;
  const by = { kind: 'OVNNetwork', name: network.name };
  if (scope.resource(by.kind, by.name) === undefined) return undefined;
  const message = `${by.kind}/${by.name} has not reported the address of its southbound database yet`;
  return { unknown: { reason: 'DependencyNotReady', message, by } };
}

/** What it shows to the databases of that network. */
export function chassisFiles<Spec>(scope: Scope<Spec>): Files {
  const network = networkOfChassis(scope);
  return network === undefined ? {} : ovnFiles(network);
}

/** The Pod of a compute that pretends, with its chassis. */
export function withChassis<Spec>(
  scope: Scope<Spec>,
  pod: V1PodSpec,
  beside: Pick<Program, 'image' | 'user'>,
): V1PodSpec {
  const network = networkOfChassis(scope);
  if (network === undefined) return pod;
  const shown = Object.entries(ovnPaths(network));
  const { containers } = directPod(scope, {
    ...beside,
    name: 'chassis',
    command: [bin('python3'), '-c', program(shown.map(([at]) => at))],
    env: { SOUTHBOUND: `${network.name}-sb-db.${scope.namespace}.svc:6642` },
    readiness: { exec: { command: ['test', '-e', entered] }, periodSeconds: 5 },
    mounts: shown.map(([at, file]) => ({ at, secret: childName(scope, 'config'), file })),
    requests: little,
  });
  return { ...pod, containers: [...pod.containers, ...containers] };
}
