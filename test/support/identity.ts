/** Values for `spec.ldap` and `spec.oidc` in tests that run no real Keystone. */
import type { KubeClient } from '../../src/kube/client.ts';
import { Builtin } from '../../src/kube/object.ts';

const secret = 'identity';

export const testDirectory = {
  domain: 'corp',
  urls: ['ldap://ldap.example.org'],
  allowUnencrypted: true,
  bindDN: 'cn=keystone,dc=example,dc=org',
  secretName: secret,
  users: { baseDN: 'ou=people,dc=example,dc=org' },
  groups: { baseDN: 'ou=groups,dc=example,dc=org' },
};

export const testProvider = {
  issuer: 'https://sso.example.org',
  clientID: 'keystone',
  secretName: secret,
  mapping: [{ value: 'physics', project: 'research' }],
};

export const identitySecretData = { bindPassword: 'bind$pass"word', clientSecret: 'client"sec\\ret' };

/** Creates the Secret that `testDirectory` and `testProvider` refer to. */
export async function createIdentitySecret(client: KubeClient, namespace: string): Promise<void> {
  const metadata = { name: secret, namespace };
  await client.create(Builtin.Secret, { apiVersion: 'v1', kind: 'Secret', metadata, stringData: identitySecretData });
}
