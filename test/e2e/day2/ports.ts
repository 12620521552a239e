import { readFileSync } from 'node:fs';
import { tlsPort } from '../../../src/machines/engine/ingress-rules.ts';
import { getObject, kubectl } from '../support/kubectl.ts';
import { controlPlaneNamespace, controlPlaneName } from '../support/minimal-control-plane.ts';

const apiPorts = {
  'keystone-api': 5000,
  'glance-api': 9292,
  'placement-api': 8778,
  'neutron-server': 9696,
  'nova-api': 8774,
  'nova-metadata': 8775,
  'nova-novncproxy': 6080,
};

/**
 * Maps each server to the expected results of five connection attempts. In order, the
 * client uses the correct CA, a different CA, no TLS, an expired CA, and a different host name.
 */
export const expectedTlsResults = {
  ...Object.fromEntries(Object.keys(apiPorts).map((api) => [api, 'accepted rejected rejected rejected rejected'])),
  mariadb: 'accepted rejected rejected rejected rejected',
  rabbitmq: 'accepted rejected rejected rejected accepted',
  'ovn-nb-db': 'accepted rejected rejected rejected accepted',
  'ovn-sb-db': 'accepted rejected rejected rejected accepted',
};

/**
 * Runs `ports.py` in a Neutron Pod and returns its results in the format of `expectedTlsResults`. `caSecretName` names
 * the Secret of the CA that signed the API certificates.
 */
export async function probeTlsPorts(caSecretName: string): Promise<unknown> {
  const apiCa = await readSecretData(caSecretName);
  const broker = await readSecretData(`${controlPlaneName}-rabbitmq-credentials`);
  const { password } = await readSecretData(`${controlPlaneName}-neutron-db-password`);
  const apiOptions = { protocol: 'http', caCertificate: apiCa['tls.crt'], key: apiCa['tls.key'] };
  const ovnOptions = { protocol: 'ovsdb', ...(await readTlsMaterial('ovn-transport')) };
  const servers = {
    ...Object.fromEntries(Object.entries(apiPorts).map(([api, port]) => [api, { ...apiOptions, port: tlsPort(port) }])),
    mariadb: {
      protocol: 'sql',
      port: 3306,
      user: `${controlPlaneName}_neutron__neutron`,
      password,
      ...(await readTlsMaterial('mariadb-tls')),
    },
    rabbitmq: {
      protocol: 'broker',
      port: 5671,
      plaintextPort: 5672,
      user: broker['username'],
      password: broker['password'],
      ...(await readTlsMaterial('rabbitmq-tls')),
    },
    'ovn-nb-db': { ...ovnOptions, port: 6641 },
    'ovn-sb-db': { ...ovnOptions, port: 6642 },
  };
  const entries = Object.entries(servers).map(([serverName, server]) => [
    serverName,
    { ...server, host: `${controlPlaneName}-${serverName}.${controlPlaneNamespace}.svc` },
  ]);
  const program = readFileSync(new URL('ports.py', import.meta.url), 'utf8');
  const python = [
    'exec',
    '-i',
    '-n',
    controlPlaneNamespace,
    `deployment/${controlPlaneName}-neutron-server`,
    '--',
    'python3',
    '-',
  ];
  return JSON.parse(await kubectl(python, `servers = ${JSON.stringify(Object.fromEntries(entries))}\n${program}`));
}

async function readTlsMaterial(secret: string) {
  const [leaf, ca] = [
    await readSecretData(`${controlPlaneName}-${secret}`),
    await readSecretData(`${controlPlaneName}-${secret}-ca`),
  ];
  return { caCertificate: ca['tls.crt'], key: ca['tls.key'], certificate: leaf['tls.crt'], leafKey: leaf['tls.key'] };
}

async function readSecretData(secret: string): Promise<Record<string, string>> {
  const data = (await getObject(controlPlaneNamespace, 'secret', secret))?.['data'] as Record<string, string>;
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
}
