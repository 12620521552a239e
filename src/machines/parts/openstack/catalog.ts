import { Builtin } from '../../../kube/object.ts';
import type { Child, Files } from '../../engine/child.ts';
import { outlive, type Lesson } from '../../engine/ledger.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { hasOwnSecret, skipped } from '../data/clean-up.ts';
import { secretDigest } from '../data/secret.ts';
import { job, jobOf, type Blocked } from '../pods/job.ts';
import { imageOfPeer, type Program } from '../pods/pod-spec.ts';
import { bin, configMounts } from '../pods/program.ts';
import { identityPrelude } from './identity-script.ts';
import { publicUrl, type PublicSpec } from './api.ts';
import { trustVariable } from '../tls/api-tls.ts';
import { adminPasswordOf, identityUrl, identityUser, regionOf } from './identity.ts';

/** How a service stands in Keystone: its user, and its entry in the catalog. */
export interface CatalogEntry<Spec> {
  /** `image`, `network`: the type by which clients look it up. */
  readonly type: string;
  /** Name of the service and of its user. */
  readonly name: string;
  /** On the project `service`. To validate tokens takes `service`; `admin` may change users and passwords of the whole Keystone. */
  readonly roles: readonly string[];
  readonly url: (scope: Scope<Spec>) => string;
}

/** Files of the Secret `-config` that the Jobs of the entry read. No password is in them. */
export function catalogFiles<Spec extends PublicSpec>(scope: Scope<Spec>, entry: CatalogEntry<Spec>): Files {
  const wanted = {
    auth_url: `${identityUrl(scope)}/v3`,
    region: regionOf(scope),
    type: entry.type,
    name: entry.name,
    roles: entry.roles,
    url: entry.url(scope),
    public: publicUrl(scope.cr.spec, entry.url(scope)),
    // Two resources that write the same entry would undo each other's work for ever.
    owner: `${scope.kind} ${scope.namespace}/${scope.name}`,
  };
  return { 'catalog.py': [catalogScript], 'catalog.json': [JSON.stringify(wanted)] };
}

/** Job `-endpoint-create`: the user with its roles and present password, the service, its internal and public endpoint. */
export function catalogJob<Spec extends PublicSpec>(entry: CatalogEntry<Spec>): Child<Spec> {
  return job<Spec>({
    id: 'endpoint-create',
    key: (scope) => {
      const password = secretDigest(scope, { secret: childName(scope, 'service-password'), key: 'password' });
      // It waits for no turn, and would begin before there is anything for its Pod to read.
      if (password === undefined) return without(scope, 'service-password');
      if (!hasOwnSecret(scope, 'config')) return without(scope, 'config');
      const [keystone, region] = [scope.peer('identity').name, regionOf(scope)];
      const { publicEndpoint } = scope.cr.spec;
      return {
        keystone,
        region,
        url: entry.url(scope),
        ...(publicEndpoint === undefined ? {} : { public: publicEndpoint }),
        user: entry.name,
        password,
      };
    },
    learn: (scope) => ({ jobOutputs: { 'endpoint-create': keystoneData(scope) } }),
    program: (scope) => {
      const made = program(scope, 'create');
      const password = { at: '/etc/catalog/service-password', secret: childName(scope, 'service-password') };
      return { ...made, mounts: [...made.mounts, { ...password, file: 'password' }] };
    },
  });
}

function keystoneData<Spec>(scope: Scope<Spec>): string | undefined {
  return (scope.peer('identity').object?.['status'] as { dataID?: string } | undefined)?.dataID;
}

/** What becomes of the record when Keystone has another database than the one that the entry was made in. */
export function otherCatalog<Spec>(scope: Scope<Spec>): Lesson | undefined {
  const now = keystoneData(scope);
  const key = scope.record.jobs['endpoint-create'];
  const before = scope.record.jobOutputs['endpoint-create'];
  if (now === undefined || key === undefined || before === now) return undefined;
  const jobOutputs = { 'endpoint-create': now };
  // Keystone reported no data ID when the Job completed, so there is nothing to compare with.
  if (before === undefined) return { jobOutputs };
  return { jobOutputs, jobs: { 'endpoint-create': outlive(key, jobOf(scope, 'endpoint-create')?.metadata.uid) } };
}

function without<Spec>(scope: Scope<Spec>, id: string): Blocked {
  const by = { kind: Builtin.Secret.kind, name: childName(scope, id) };
  return { blocked: { reason: 'Waiting', message: `${by.kind}/${by.name} does not exist yet`, by } };
}

/** Job `-endpoint-remove`, for `deletionPolicy: Delete`. Skipped where there is nothing to remove, or nobody to ask. */
export function catalogRemovalJob<Spec>(): Child<Spec> {
  const child = job<Spec>({
    id: 'endpoint-remove',
    key: (scope) => ({ uid: scope.cr.metadata.uid ?? '' }),
    program: (scope) => program(scope, 'remove'),
  });
  return {
    ...child,
    undoes: 'endpoint-create',
    look: (scope) =>
      skipped(scope, {
        peer: 'identity',
        made: 'endpoint-create',
        what: 'The operator did not remove this service from the Keystone catalog',
      }) ?? child.look(scope),
  };
}

/** It has the password of the user admin, so it runs by Keystone's image and not by that of the service. */
function program<Spec>(scope: Scope<Spec>, verb: 'create' | 'remove'): Program {
  const admin = adminPasswordOf(scope);
  return {
    name: `endpoint-${verb}`,
    image: imageOfPeer(scope, 'identity', 'keystone'),
    user: identityUser,
    command: [bin('python3'), '/etc/catalog/catalog.py', verb],
    env: { ...trustVariable(scope) },
    mounts: [
      ...configMounts(scope, { '/etc/catalog/catalog.py': 'catalog.py', '/etc/catalog/catalog.json': 'catalog.json' }),
      { at: '/etc/catalog/admin-password', secret: admin.secret, file: admin.key },
    ],
  };
}

const catalogScript = `${identityPrelude}

wanted = json.loads(read("/etc/catalog/catalog.json"))
name, region, owner = wanted["name"], wanted["region"], "openstack-operator: " + wanted["owner"]
keystone = Keystone(wanted["auth_url"], read("/etc/catalog/admin-password"))
service = keystone.only("service", "type=" + wanted["type"])
described = service.get("description", "") if service else ""
other = described[20:] if described.startswith("openstack-operator: ") and described != owner else None


def create():
    if other:
        sys.exit(f"The catalog service of type {wanted['type']} is already managed by {other}. "
                 "Use a different Keystone, or delete that resource and its catalog entry.")
    password = read("/etc/catalog/service-password")
    project = keystone.only("project", "name=service&domain_id=default")
    if project is None:
        sys.exit("Keystone has no project 'service'")
    user = keystone.want("user", f"name={name}&domain_id=default", {
        "name": name, "domain_id": "default", "password": password, "enabled": True,
        "options": {"ignore_password_expiry": True},
    })
    roles = f"/projects/{project['id']}/users/{user['id']}/roles"
    for role in wanted["roles"]:
        found = keystone.only("role", "name=" + role)
        if found is None:
            sys.exit(f"Keystone has no role '{role}'")
        keystone.request("PUT", f"{roles}/{found['id']}")
    try:
        login(wanted["auth_url"], name, password, "service").get_token()
    except exceptions.Unauthorized:
        # Set only where it differs: it takes every token of the user away.
        keystone.request("PATCH", f"/users/{user['id']}", user={"password": password})
        print("Updated the password of user", name)
    made = keystone.want("service", "type=" + wanted["type"], {
        "type": wanted["type"], "name": name, "description": owner, "enabled": True,
    })
    keystone.endpoints(made["id"], region, {"internal": wanted["url"], "public": wanted["public"]})


def remove():
    if other:
        # So is the user, which has the same name.
        print(f"The catalog service of type {wanted['type']} is managed by {other}. Skipping its removal.")
        return
    if service:
        for endpoint in keystone.request("GET", f"/endpoints?service_id={service['id']}")["endpoints"]:
            keystone.request("DELETE", "/endpoints/" + endpoint["id"])
        keystone.request("DELETE", "/services/" + service["id"])
        print("Deleted service", name)
    user = keystone.only("user", f"name={name}&domain_id=default")
    if user:
        keystone.request("DELETE", "/users/" + user["id"])
        print("Deleted user", name)


{"create": create, "remove": remove}[sys.argv[1]]()
`;
