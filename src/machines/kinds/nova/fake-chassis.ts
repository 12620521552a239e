import type { V1PodSpec } from '@kubernetes/client-node';
import type { FileTemplates } from '../../engine/managed-resource.ts';
import { managedResourceName, type RenderContext } from '../../engine/render-context.ts';
import type { UndeterminedState } from '../../resources/applied-resource.ts';
import { restrictedPodSpec, minimalResourceRequests, type ContainerOptions } from '../../resources/pod-spec.ts';
import { kollaVenvBinary } from '../../openstack/service-container.ts';
import {
  ovnConnectionInfoFromStatus,
  ovnClientCertificateFiles,
  ovnClientCertificatePaths,
  type OvnConnectionInfo,
} from '../../openstack/ovn-client.ts';

/**
 * The file that the script creates after it has registered the chassis. It is in `/dev/shm`, which is writable in every
 * container.
 */
const registeredMarkerPath = '/dev/shm/entered';

/**
 * Returns a Python script that replaces ovn-controller for a fake compute host. Neutron binds ports only on hosts that
 * OVN has registered, so the script inserts a chassis into the southbound database and sends periodic heartbeats.
 *
 * The argument lists the paths of the client key, the client certificate and the CA. If it is empty, the script
 * connects without TLS.
 */
function fakeChassisScript([key = '', certificate = '', caCertificate = '']: readonly string[]): string {
  const plainConnection = 'socket.create_connection((host, int(port)), 10)';
  const [sslImport, tlsSetup, connection] =
    key === ''
      ? ['', '', plainConnection]
      : [
          'ssl, ',
          `trusted = ssl.create_default_context(cafile='${caCertificate}')
trusted.check_hostname = False
trusted.load_cert_chain('${certificate}', '${key}')
`,
          `trusted.wrap_socket(${plainConnection})`,
        ];
  return `import json, os, signal, socket, ${sslImport}sys, time

host, port = os.environ['SOUTHBOUND'].rsplit(':', 1)
name = os.environ['HOSTNAME']
ours = [['name', '==', name]]
${tlsSetup}

def transact(*operations):
    with ${connection} as connection:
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
        open('${registeredMarkerPath}', 'w').close()
    except (OSError, RuntimeError) as error:
        print(error, flush=True)
    time.sleep(20)
`;
}

/** Returns the OVNNetwork that the fake computes register with. Nova finds it through the spec of its Neutron. */
function findOvnNetwork<Spec>(scope: RenderContext<Spec>): OvnConnectionInfo | undefined {
  const { ovnRef } = (scope.dependency('network').object?.['spec'] ?? {}) as { ovnRef?: string };
  return ovnRef === undefined
    ? undefined
    : ovnConnectionInfoFromStatus(ovnRef, scope.getCustomResource('OVNNetwork', ovnRef));
}

/**
 * Blocks updates of the configuration while an existing OVNNetwork reports no address, for example after a restore
 * without statuses. Rendering the configuration in that state would remove the client certificate of the chassis.
 */
export function checkFakeChassisAddress<Spec>(scope: RenderContext<Spec>): UndeterminedState | undefined {
  const network = findOvnNetwork(scope);
  if (network === undefined || network.southboundDBAddresses !== undefined) return undefined;
  const networkRef = { kind: 'OVNNetwork', name: network.name };
  if (scope.getCustomResource(networkRef.kind, networkRef.name) === undefined) return undefined;
  const message = `${networkRef.kind}/${networkRef.name} has not reported the address of its southbound database yet`;
  return { unknown: { reason: 'DependencyNotReady', message, involvedObject: networkRef } };
}

/** Returns the TLS files with which the fake chassis authenticates to the OVN southbound database. */
export function fakeChassisCertificateFiles<Spec>(scope: RenderContext<Spec>): FileTemplates {
  const network = findOvnNetwork(scope);
  return network === undefined ? {} : ovnClientCertificateFiles(network);
}

/** Adds the fake chassis as a sidecar container to the Pod of a fake compute host. */
export function withFakeChassisSidecar<Spec>(
  scope: RenderContext<Spec>,
  pod: V1PodSpec,
  baseContainer: Pick<ContainerOptions, 'image' | 'user'>,
): V1PodSpec {
  const network = findOvnNetwork(scope);
  if (network === undefined) return pod;
  const certificatePaths = Object.entries(ovnClientCertificatePaths(network));
  const { containers } = restrictedPodSpec(scope, {
    ...baseContainer,
    name: 'chassis',
    command: [kollaVenvBinary('python3'), '-c', fakeChassisScript(certificatePaths.map(([path]) => path))],
    env: { SOUTHBOUND: `${network.name}-sb-db.${scope.namespace}.svc:6642` },
    readiness: { exec: { command: ['test', '-e', registeredMarkerPath] }, periodSeconds: 5 },
    mounts: certificatePaths.map(([at, file]) => ({ path: at, secret: managedResourceName(scope, 'config'), file })),
    requests: minimalResourceRequests,
  });
  return { ...pod, containers: [...pod.containers, ...containers] };
}
