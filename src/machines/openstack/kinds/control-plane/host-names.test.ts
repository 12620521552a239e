import { expect, it } from 'vitest';
import { parseSpec } from '../../../engine/kind.ts';
import { httpProxyEnv } from '../../../resources/network/http-proxy.ts';
import { externalServerOf } from '../../clients/external-server.ts';
import { apiTlsField } from '../../tls/tls-spec.ts';
import { ldapFiles, type LdapSpec } from '../keystone/ldap.ts';
import { openStackControlPlane as controlPlane } from '../../../index.ts';

const ingress = { className: 'nginx' };

it('gives the same spec for hostnames with a trailing dot or in uppercase', () => {
  const parse = (spell: (name: string) => string) =>
    parseSpec(controlPlane, {
      endpoints: {
        public: {
          domains: [spell('cloud.example.org')],
          hosts: { keystone: [spell('id.example.org')] },
          service: { type: 'NodePort', address: spell('nodes.example.org') },
        },
      },
      neutron: { dnsDomain: spell('vm.example.org') },
      designate: { nameservers: ['ns.example.org', spell('ns.example.org')] },
      glance: { imageImport: { webDownloadHosts: [spell('images.example.org')] } },
    });
  expect(parse((name) => name)).toMatchObject({ designate: { nameservers: ['ns.example.org'] } });
  expect(parse((name) => `${name.toUpperCase()}.`)).toEqual(parse((name) => name));
});

it('puts no trailing dot in a certificate', () => {
  const { hosts } = apiTlsField.parse({ caSecretName: 'ca', hosts: ['ID.example.org.', 'FD00::1'] })!;
  expect(hosts).toEqual(['id.example.org', 'fd00::1']);
});

it('rejects two spellings of one hostname for two APIs', () => {
  const endpoints = { public: { ingress, domains: ['example.org'], hosts: { keystone: ['Glance.example.org.'] } } };
  expect(parseSpec(controlPlane, { endpoints })).toMatch(/^spec\.endpoints\.public: .*different hostname/);
});

it('connects to a database under the name in its certificate', () => {
  const spec = { external: { host: 'DB.example.org.' } };
  expect(externalServerOf({ apiVersion: '', kind: 'MariaDB', metadata: { name: 'db' }, spec })?.host).toBe(
    'DB.example.org',
  );
});

it.each([
  ['ca', 'ldap://a.example.org:389,ldap://b.example.org'],
  [undefined, 'ldap://a.example.org.:389,ldap://b.example.org.'],
])('writes the LDAP URLs for the CA %s as %s', (caSecretName, expected) => {
  const urls = ['ldap://a.example.org.:389', 'ldap://b.example.org.'];
  const ldap = [{ domain: 'corp', urls, caSecretName, users: { baseDN: 'dc=a' }, groups: { baseDN: 'dc=a' } }];
  const { keystone } = parseSpec(controlPlane, { keystone: { ldap } }) as { keystone: LdapSpec };
  expect(ldapFiles(keystone)['keystone.corp.conf']).toContain(expected);
});

it('bypasses the proxy for both spellings of an absolute name', () => {
  const env = httpProxyEnv({ url: 'http://proxy.example.org.:3128', noProxy: ['s3.example.org.', '.site'] });
  expect(env.no_proxy).toMatch(/,s3\.example\.org\.,s3\.example\.org,\.site$/);
});
