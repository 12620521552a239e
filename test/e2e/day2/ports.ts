import { readFileSync } from 'node:fs';
import { tlsPort } from '../../../src/machines/engine/reached.ts';
import { get, kubectl } from '../support/kubectl.ts';
import { cloud, name } from '../support/whole-cloud.ts';

const apis = {
  'keystone-api': 5000,
  'glance-api': 9292,
  'placement-api': 8778,
  'neutron-server': 9696,
  'nova-api': 8774,
  'nova-metadata': 8775,
  'nova-novncproxy': 6080,
};

/** Server → who is let in: as it should be, by another authority, without TLS, by an expired one, by another name. */
export const expected = {
  ...Object.fromEntries(Object.keys(apis).map((api) => [api, 'let refused refused refused refused'])),
  mariadb: 'let refused let refused refused',
  rabbitmq: 'let refused let refused let',
  'ovn-nb-db': 'let refused refused refused let',
  'ovn-sb-db': 'let refused refused refused let',
};

/** The same as it is seen from a Pod of Neutron. `authority`: the Secret of who has signed for the APIs. */
export async function tried(authority: string): Promise<unknown> {
  const signer = await dataOf(authority);
  const broker = await dataOf(`${name}-rabbitmq-credentials`);
  const { password } = await dataOf(`${name}-neutron-db-password`);
  const ofApis = { by: 'http', authority: signer['tls.crt'], key: signer['tls.key'] };
  const ofOVN = { by: 'ovsdb', ...(await own('ovn-transport')) };
  const servers = {
    ...Object.fromEntries(Object.entries(apis).map(([api, port]) => [api, { ...ofApis, port: tlsPort(port) }])),
    mariadb: { by: 'sql', port: 3306, user: `${name}_neutron__neutron`, password, ...(await own('mariadb-tls')) },
    rabbitmq: {
      by: 'broker',
      port: 5671,
      plain: 5672,
      user: broker['username'],
      password: broker['password'],
      ...(await own('rabbitmq-tls')),
    },
    'ovn-nb-db': { ...ofOVN, port: 6641 },
    'ovn-sb-db': { ...ofOVN, port: 6642 },
  };
  const given = Object.entries(servers).map(([of, server]) => [of, { ...server, host: `${name}-${of}.${cloud}.svc` }]);
  const program = readFileSync(new URL('ports.py', import.meta.url), 'utf8');
  const python = ['exec', '-i', '-n', cloud, `deployment/${name}-neutron-server`, '--', 'python3', '-'];
  return JSON.parse(await kubectl(python, `given = ${JSON.stringify(Object.fromEntries(given))}\n${program}`));
}

async function own(secret: string) {
  const [leaf, ca] = [await dataOf(`${name}-${secret}`), await dataOf(`${name}-${secret}-ca`)];
  return { authority: ca['tls.crt'], key: ca['tls.key'], certificate: leaf['tls.crt'], leafKey: leaf['tls.key'] };
}

async function dataOf(secret: string): Promise<Record<string, string>> {
  const data = (await get(cloud, 'secret', secret))?.['data'] as Record<string, string>;
  return Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
}
