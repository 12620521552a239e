import { changedTerms, isOvertaken } from '../../engine/ledger.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { secretDigest } from '../data/secret.ts';
import { identityPrelude } from '../openstack/identity-script.ts';
import { credentialId as id, credentialName, identityUrl, identityUser } from '../openstack/identity.ts';
import { imageOfPeer } from '../pods/pod-spec.ts';
import { bin, configMounts } from '../pods/program.ts';
import { trustVariable } from '../tls/api-tls.ts';
import type { Credential } from './credential.ts';
import { hasLeastPrivilege, type Privileged } from './least-privilege.ts';

/** By which Pods log in to Keystone. The password of their user, which makes and ends such, is read by Jobs alone. */
export const applicationCredential: Credential<Privileged> = {
  id,
  keys: ['password'],
  isWanted: hasLeastPrivilege,
  issuer: 'identity',
  at: (scope) => {
    const keystone = scope.peer('identity').name;
    const { jobs, jobOutputs } = scope.record;
    // Again after each run of that Job: it may take a role from the user, and Keystone all of his credentials with it.
    const { password: login = '', ...entry } = jobs['endpoint-create'] ?? {};
    if (hasUser(scope, keystone)) return { ...entry, login, data: jobOutputs['endpoint-create'] ?? '' };
    const by = { kind: 'Job', name: childName(scope, 'endpoint-create') };
    return {
      blocked: {
        reason: 'Waiting',
        message: `The application credential cannot be created until Job/${by.name} has completed`,
        by,
      },
    };
  },
  program: (scope, verb) => ({
    image: imageOfPeer(scope, 'identity', 'keystone'),
    user: identityUser,
    command: [bin('python3'), '-c', script, verb],
    env: {
      AUTH_URL: `${identityUrl(scope)}/v3`,
      SERVICE_USER: scope.kind.toLowerCase(),
      ...(verb === 'remove' ? {} : { CREDENTIAL: credentialName(scope) }),
      ...trustVariable(scope),
    },
    mounts: [
      ...configMounts(scope, {}),
      { at: '/etc/catalog/service-password', secret: childName(scope, 'service-password'), file: 'password' },
      ...(verb === 'remove' ? [] : [{ at: '/etc/catalog/secret', secret: childName(scope, id), file: 'password' }]),
    ],
  }),
};

/** Whether this Keystone is known to have the user of the service, with its present password. */
function hasUser(scope: Scope<Privileged>, keystone: string): boolean {
  const made = scope.record.jobs['endpoint-create'];
  const password = secretDigest(scope, { secret: childName(scope, 'service-password'), key: 'password' }) ?? '';
  return made !== undefined && !isOvertaken(made) && changedTerms(made, { ...made, keystone, password }).length === 0;
}

const script = `${identityPrelude}
import os

url, name = os.environ["AUTH_URL"], os.environ.get("CREDENTIAL")
keystone = Keystone(url, read("/etc/catalog/service-password"), os.environ["SERVICE_USER"], "service")
path = f"/users/{keystone.session.get_user_id()}/application_credentials"
there = {each["name"]: each["id"] for each in keystone.request("GET", path)["application_credentials"]}


def grant():
    secret = read("/etc/catalog/secret")
    if name in there:
        auth = v3.ApplicationCredential(url, application_credential_id=there[name], application_credential_secret=secret)
        try:
            Session(auth=auth).get_token()
            return
        except exceptions.Unauthorized:
            keystone.request("DELETE", f"{path}/{there[name]}")
    keystone.request("POST", path, application_credential={"name": name, "secret": secret})
    print("Created application credential", name)


def revoke():
    for other, id in there.items():
        # Whatever else the user has, a person made.
        if other != name and other.startswith("openstack-operator-"):
            keystone.request("DELETE", f"{path}/{id}")
            print("Deleted application credential", other)


{"grant": grant, "revoke": revoke, "remove": revoke}[sys.argv[1]]()
`;
