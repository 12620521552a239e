import type { Child } from '../../engine/child.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { skipped } from '../data/clean-up.ts';
import {
  brokerUserId as id,
  credentialsOf,
  hasBrokerUser,
  loginAs,
  managementPort,
  userPrefix,
  vhostOf,
  type MessagingSpec,
  type Role,
} from '../openstack/messaging.ts';
import { optional } from '../optional.ts';
import { job } from '../pods/job.ts';
import { imageOfPeer, type Program } from '../pods/pod-spec.ts';
import type { Credential } from './credential.ts';
import { hasLeastPrivilege } from './least-privilege.ts';

const ofComputes = 'nova|reply_.*|compute.*';
/** Who sends them makes their queues, too. */
const notices = '(versioned_)?notifications\\..*';

/**
 * What each may do in the virtual host of its service. A compute hears what is for computes, and answers: it can neither read
 * the queues of conductor and scheduler, nor bind one of its own to what is sent to them. It is no wall around a node:
 * Nova's conductor believes its computes.
 */
const rights: Readonly<Record<Role, object>> = {
  service: { permissions: { configure: '.*', write: '.*', read: '.*' } },
  compute: {
    permissions: {
      configure: `^(${ofComputes}|${notices}|scheduler_fanout)$`,
      write: `^(${ofComputes}|${notices}|scheduler_fanout|amq\\.default)$`,
      read: `^(${ofComputes})$`,
    },
    'topic-permissions': { exchange: 'nova', write: `^(compute|conductor|${notices})`, read: `^(compute|${notices})` },
  },
};

/** Users of a RabbitMQ of ours, one for each of these roles, and none an administrator. */
export function brokerUser(...roles: readonly Role[]): Credential<MessagingSpec> {
  return {
    id,
    keys: roles.map((role) => `${role}-password`),
    isWanted: hasBrokerUser,
    issuer: 'messaging',
    unless: (scope) => {
      const { kind, name, object } = scope.peer('messaging');
      if (object === undefined || hasLeastPrivilege(object['spec'])) return undefined;
      const message = `${kind}/${name} does not allow a separate user for each service. Set spec.leastPrivilege to true on ${kind}/${name}`;
      return { reason: 'DependencyNotReady', message, by: { kind, name } };
    },
    at: (scope) => {
      const { name, object } = scope.peer('messaging');
      // Unknown is no change.
      const known = scope.record.jobs[`${id}-grant`]?.['data'] ?? '';
      return { broker: name, data: (object?.['status'] as { dataID?: string } | undefined)?.dataID ?? known };
    },
    program: (scope, verb) => program(scope, verb, verb === 'remove' ? [] : roles),
  };
}

/** Job `-broker-user-remove`, for `deletionPolicy: Delete`. */
export function brokerUserRemoval(): Child<MessagingSpec> {
  const made = `${id}-grant`;
  const child = job<MessagingSpec>({
    id: `${id}-remove`,
    key: ({ cr }) => ({ uid: cr.metadata.uid ?? '' }),
    program: (scope) => ({ name: 'remove', ...program(scope, 'remove', []) }),
  });
  const look = (scope: Scope<MessagingSpec>) =>
    skipped(scope, {
      peer: 'messaging',
      made,
      what: "The operator did not remove this service's users from RabbitMQ",
    }) ?? child.look(scope);
  return optional({ ...child, undoes: made, look }, (scope) =>
    scope.uses('messaging') && scope.record.jobs[made] !== undefined
      ? undefined
      : { reason: 'NotNeeded', message: 'This OpenStack service has no RabbitMQ users that need to be removed' },
  );
}

/** It has the password of the administrator, so it runs by the broker's image and not by that of the service. */
function program(scope: Scope<MessagingSpec>, verb: string, roles: readonly Role[]): Omit<Program, 'name'> {
  const broker = scope.peer('messaging');
  const logins = roles.map((role) => ({ ...loginAs(scope, role), rights: rights[role] }));
  const file = (secret: string, key: string) => ({ at: `/etc/broker/${key}`, secret, file: key });
  return {
    image: imageOfPeer(scope, 'messaging', 'rabbitmq'),
    user: 42439,
    command: ['python3', '-c', script, verb],
    env: {
      URL: `https://${broker.name}.${scope.namespace}.svc:${managementPort}/api`,
      VHOST: vhostOf(scope),
      PREFIX: userPrefix(scope),
      USERS: JSON.stringify(logins),
    },
    mounts: [
      ...['username', 'password'].map((key) => file(credentialsOf(broker.name), key)),
      file(childName(broker, 'tls'), 'ca.crt'),
      ...logins.map(({ key }) => file(childName(scope, id), key)),
    ],
  };
}

const script = `import base64
import json
import os
import ssl
import sys
import urllib.error
import urllib.parse
import urllib.request


def read(name):
    with open("/etc/broker/" + name, encoding="utf-8") as file:
        return file.read()


login = base64.b64encode(f"{read('username')}:{read('password')}".encode()).decode()
trust = ssl.create_default_context(cadata=read("ca.crt"))
verb, vhost, users = sys.argv[1], os.environ["VHOST"], json.loads(os.environ["USERS"])


def ask(method, *path, **body):
    url = "/".join([os.environ["URL"], *(urllib.parse.quote(each, safe="") for each in path)])
    headers = {"Authorization": "Basic " + login, "Content-Type": "application/json"}
    request = urllib.request.Request(url, json.dumps(body).encode() if method == "PUT" else None, headers, method=method)
    try:
        with urllib.request.urlopen(request, timeout=60, context=trust) as answer:
            return json.loads(answer.read() or "null")
    except urllib.error.URLError as error:
        if method != "DELETE" or getattr(error, "code", None) != 404:
            sys.exit(f"{method} {url}: {error}")


if verb == "grant":
    if vhost not in [each["name"] for each in ask("GET", "vhosts")]:
        ask("PUT", "vhosts", vhost)
    for user in users:
        ask("PUT", "users", user["name"], password=read(user["key"]), tags="")
        for kind, rights in user["rights"].items():
            ask("PUT", kind, vhost, user["name"], **rights)
        print("Configured RabbitMQ user", user["name"])
else:
    for other in {each["name"] for each in ask("GET", "users")} - {user["name"] for user in users}:
        if other.startswith(os.environ["PREFIX"]):
            ask("DELETE", "users", other)
            print("Deleted RabbitMQ user", other)
if verb == "remove" and vhost != "/":
    ask("DELETE", "vhosts", vhost)
`;
