/** Users of a real OpenLDAP server and of a real OpenID Connect provider sign in with the CLI and with Horizon. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { Condition } from '../../../src/kube/object.ts';
import { passwordOf, RealDirectory, RealProvider } from '../../support/identity-servers.ts';
import { api, cloudName, controlPlane, namespace } from '../guest/cloud.ts';
import { applyObject, getObject, waitFor } from '../support/kubectl.ts';
import { runOpenStackScript } from '../support/openstack.ts';
import { ensureHorizon, openPage, signIn, signOut, startSingleSignOn, waitForSession } from './browser.ts';
import { patchCloud, publicDomain } from './cloud.ts';
import { gatewayAddress } from '../support/gateway.ts';

/** The address of the host on the Pod network. */
const hostAddress = '10.88.0.1';
const keystoneName = `${cloudName}-keystone`;
const keystone = `keystone/${keystoneName}`;

let directory: RealDirectory;
let otherDirectory: RealDirectory;
let provider: RealProvider;

const physics = { group: 'physics', project: 'physics' };

/** Returns `spec.ldap`: one domain with LDAPS, and one with StartTLS and another CA. */
const ldapSpec = (mapping: readonly object[] = [physics]) =>
  [
    { domain: 'corp', urls: [directory.ldapsUrl], mapping },
    { domain: 'lab', urls: [otherDirectory.startTlsUrl], mapping: [{ group: 'visitors', project: 'tours' }] },
  ].map((entry) => {
    const secret = `ldap-${entry.domain}`;
    return { ...entry, ...directory.layout, secretName: secret, caSecretName: secret };
  });

function storeSecret(name: string, stringData: Readonly<Record<string, string>>): Promise<string> {
  return applyObject({ apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace }, stringData });
}

/** Returns a condition if it describes the current generation of the resource. */
async function getCondition(resource: string, type: string): Promise<Condition | undefined> {
  const [kind = '', name = ''] = resource.split('/');
  const live = await getObject(namespace, kind, name);
  const { conditions = [] } = (live?.['status'] ?? {}) as { conditions?: Condition[] };
  return conditions.find((each) => each.type === type && each.observedGeneration === live?.metadata.generation);
}

/** Waits until a condition has the given reason, and returns its message. */
function waitForReason(type: string, reason: string, resource = keystone): Promise<string> {
  const findMessage = async () => {
    const condition = await getCondition(resource, type);
    return condition?.reason === reason && condition.message;
  };
  return waitFor(`${type} of ${resource} to report ${reason}`, 180, findMessage, 2000);
}

/** Changes the section `keystone`, and waits until the control plane has passed the change on. */
async function patchKeystone(section: object): Promise<void> {
  const getGeneration = async () => (await getObject(namespace, 'keystone', keystoneName))?.metadata.generation;
  const before = await getGeneration();
  if ((await patchCloud({ keystone: section })).includes('no change')) return;
  await waitFor('the new spec of Keystone', 60, async () => (await getGeneration()) !== before, 1000);
}

/** Runs an `openstack` command with these options instead of the admin's credentials. */
function runAs(options: string, command: string) {
  const script = `unset OS_USERNAME OS_PASSWORD \${!OS_USER_@} \${!OS_PROJECT_@} OS_AUTH_TYPE
    openstack ${options} ${command}`;
  return runOpenStackScript(namespace, script, { keystone: keystoneName });
}

const listProjects = (options: string) => runAs(options, 'project list --my-projects -f value -c Name');

const asLdapUser = (user: string, domain: string, project: string, password = passwordOf(user)) =>
  `--os-username ${user} --os-password ${password} --os-user-domain-name ${domain} --os-project-name ${project} --os-project-domain-name ${domain}`;

const withAccessToken = (token: string) =>
  `--os-auth-type v3oidcaccesstoken --os-identity-provider oidc --os-protocol mapped --os-access-token=${token} --os-project-name research --os-project-domain-name sso`;

const rejected = (status: number) => ({ ok: false, text: expect.stringContaining(`HTTP ${status}`) });

async function expectLocalLogin(): Promise<void> {
  const script = 'openstack token issue -f value -c project_id';
  expect(await runOpenStackScript(namespace, script, { keystone: keystoneName })).toMatchObject({ ok: true });
}

async function expectKeystoneUnaffected(): Promise<void> {
  await expectLocalLogin();
  expect(await getCondition(keystone, 'Ready')).toMatchObject({ status: 'True' });
}

describe('external identity sources', () => {
  beforeAll(async () => {
    directory = new RealDirectory(hostAddress, 16360);
    otherDirectory = new RealDirectory(hostAddress, 16370);
    // The browser can reach only the address of the Gateway.
    provider = new RealProvider(gatewayAddress, 16380, `https://keystone.${publicDomain}`);
    await Promise.all([directory.start(), otherDirectory.start(), provider.start()]);
    for (const [name, { bindPassword, caCertificate }] of Object.entries({ corp: directory, lab: otherDirectory }))
      await storeSecret(`ldap-${name}`, { bindPassword, 'ca.crt': caCertificate });
    await storeSecret('oidc', { clientSecret: provider.clientSecret, 'ca.crt': provider.caCertificate });
    await ensureHorizon();
    const oidc = {
      issuer: provider.issuer,
      clientID: 'keystone',
      secretName: 'oidc',
      caSecretName: 'oidc',
      mapping: [{ value: 'physics', project: 'research' }],
    };
    await patchKeystone({ ldap: ldapSpec(), oidc });
    await waitForReason('LDAPAvailable', 'Available');
    await waitForReason('OIDCAvailable', 'Available');
    await ensureHorizon();
  });

  afterAll(async () => {
    provider.stop();
    await Promise.all([directory.remove(), otherDirectory.remove()]);
    await patchKeystone({ ldap: null, oidc: null });
    await waitForReason('Ready', 'Ready');
  });

  it('gives LDAP users the projects of their groups in the CLI', async () => {
    expect(await listProjects(asLdapUser('alice', 'corp', 'physics'))).toEqual({ ok: true, text: 'physics\n' });
    expect(await listProjects(asLdapUser('bob', 'lab', 'tours'))).toEqual({ ok: true, text: 'tours\n' });
    expect(await listProjects(asLdapUser('bob', 'corp', 'physics'))).toEqual(rejected(401));
    expect(await listProjects(asLdapUser('alice', 'corp', 'physics', 'wrong'))).toEqual(rejected(401));
  });

  it('signs an LDAP user in to Horizon', async () => {
    const page = await openPage();
    await signIn(page, 'alice', passwordOf('alice'), 'corp');
    expect(await waitForSession(page)).toEqual({ user: 'alice', project: 'physics' });
    await signOut(page);
  });

  // The provider's user `admin` must not become the local admin, who has the project `admin`.
  it.each(['alice', 'admin'])('gives the federated user %s the project of the mapping in the CLI', async (user) => {
    const token = await provider.issueAccessToken(user);
    expect(await listProjects(withAccessToken(token))).toEqual({ ok: true, text: 'research\n' });
  });

  it('lets a federated user create an application credential', async () => {
    const options = withAccessToken(await provider.issueAccessToken('alice'));
    const command = 'application credential create "test-$RANDOM" -f value -c roles';
    expect(await runAs(options, command)).toEqual({ ok: true, text: expect.stringContaining('member') });
  });

  it('rejects a federated user without a matching entry, and a token for another client', async () => {
    for (const token of [await provider.issueAccessToken('bob'), await provider.issueAccessToken('alice', 'other')])
      expect(await listProjects(withAccessToken(token))).toEqual(rejected(401));
  });

  it('signs a federated user in to Horizon with single sign-on', async () => {
    const page = await openPage('MAP fonts.googleapis.com ~NOTFOUND');
    await startSingleSignOn(page);
    await page.locator('[name=login]').fill('alice');
    await page.locator('[name=password]').fill(passwordOf('alice'));
    await page.getByRole('button', { name: 'Sign-in' }).click();
    await page.getByRole('button', { name: 'Continue' }).click();
    expect(await waitForSession(page)).toEqual({ user: 'alice', project: 'research' });
    await signOut(page);
  });

  it('reports that the directory and the provider are down, while other users sign in', async () => {
    const restart = async () => {
      await Promise.all([directory.start(), provider.start()]);
    };
    onTestFinished(restart);
    await directory.stop();
    provider.stop();
    expect(await waitForReason('LDAPAvailable', 'LDAPUnreachable', controlPlane)).toContain(directory.ldapsUrl);
    expect(await waitForReason('OIDCAvailable', 'OIDCUnreachable', controlPlane)).toContain(provider.issuer);
    await expectKeystoneUnaffected();
    expect(await listProjects(asLdapUser('bob', 'lab', 'tours'))).toMatchObject({ ok: true });
    await restart();
    await waitForReason('LDAPAvailable', 'Available');
    await waitForReason('OIDCAvailable', 'Available');
    expect(await listProjects(asLdapUser('alice', 'corp', 'physics'))).toMatchObject({ ok: true });
  });

  it('names a missing group, applies the other entries, and revokes only the roles of a removed entry', async () => {
    const idOf = async (kind: string, query: string) =>
      (await api<Record<string, { id: string }[]>>('identity', 'GET', `/${kind}?${query}`))[kind]?.[0]?.id;
    const inDomain = `domain_id=${await idOf('domains', 'name=corp')}`;
    const project = await idOf('projects', `name=physics&${inDomain}`);
    const manual = `/projects/${project}/groups/${await idOf('groups', `name=visitors&${inDomain}`)}/roles`;
    const reader = await idOf('roles', 'name=reader');
    await api('identity', 'PUT', `${manual}/${reader}`);
    onTestFinished(async () => {
      await api('identity', 'DELETE', `${manual}/${reader}`);
    });
    const mapping = [
      { group: 'phisics', project: 'physics' },
      { group: 'staff', project: 'office' },
    ];
    await patchKeystone({ ldap: ldapSpec(mapping) });
    expect(await waitForReason('LDAPAvailable', 'IdentityMappingFailed')).toContain('phisics');
    expect(await listProjects(asLdapUser('alice', 'corp', 'office'))).toEqual({ ok: true, text: 'office\n' });
    expect(await api('identity', 'GET', manual)).toMatchObject({ roles: [{ id: reader }] });
  });

  it('keeps the old Pods if a local user cannot log in with the new configuration', async () => {
    // The option check and Keystone's probes pass with these values, but every login with a password fails.
    const extraConfig = [
      { file: 'keystone.conf', section: 'identity', key: 'max_password_length', value: '1' },
      { file: 'keystone.conf', section: 'DEFAULT', key: 'strict_password_check', value: 'true' },
    ];
    onTestFinished(() => patchKeystone({ extraConfig: [] }));
    await patchKeystone({ extraConfig });
    expect(await waitForReason('Ready', 'CrashLoopBackOff')).toContain('cannot log in');
    await expectLocalLogin();
  });
});
