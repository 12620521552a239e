import { afterAll, beforeAll, expect, it } from 'vitest';
import { kubectl } from '../support/kubectl.ts';
import { expectRecoveryFrom, rotateSecretAndWait, runControlPlaneSql } from '../support/disruption.ts';
import { controlPlaneNamespace, controlPlaneName } from '../support/minimal-control-plane.ts';
import { deployHaControlPlane, singleReplicaChecks, finishHaTests } from './harness.ts';

/** Tests the least-privilege credentials of the services, on an HA control plane under continuous requests. */

// Use a request timeout of 60 seconds. The test replaces all control plane Pods on two CPU cores, which slows
// responses.
beforeAll(() => deployHaControlPlane(60));
afterAll(finishHaTests);

it('has one broker administrator, and no service connects as that user', async () => {
  const tags = (await rabbitmqctl('list_users')).map((line) => line.replace(/^[^_]*\t|_\d{8}T\d{6}Z\t/, ' ').trim());
  const serviceUsers = [
    `neutron_${controlPlaneName}-neutron_service`,
    `nova_${controlPlaneName}-nova_compute`,
    `nova_${controlPlaneName}-nova_service`,
  ];
  expect(tags.toSorted()).toEqual(['[administrator]', ...serviceUsers.map((user) => `${user} []`)]);
  expect((await rabbitmqctl('list_connections', 'user')).filter((user) => !user.includes('_'))).toEqual([]);
});

it('denies a compute service access to the messages for the conductor and to the virtual host of another service', async () => {
  const python = [
    'exec',
    '-i',
    '-n',
    controlPlaneNamespace,
    `${controlPlaneName}-nova-compute-0`,
    '-c',
    'compute',
    '--',
    'python3',
    '-',
  ];
  expect((await kubectl(python, computeAccessScript)).trim().split('\n')).toEqual([
    'its own: allowed',
    'the queue: AccessRefused',
    'the topic: AccessRefused',
    'elsewhere: NotAllowed',
  ]);
});

it.each([
  { credential: 'broker-user', services: ['neutron', 'nova'], listCredentials: listBrokerUsers },
  {
    credential: 'app-credential',
    services: ['glance', 'placement', 'neutron', 'nova'],
    listCredentials: listApplicationCredentials,
  },
])(
  'fails no request while every $credential is rotated, and removes the old credentials',
  async ({ credential, services, listCredentials }) => {
    const before = await listCredentials();
    for (const service of services) {
      await expectRecoveryFrom({
        description: `${credential} of ${service} rotated`,
        change: () => rotateSecretAndWait(service, service, credential, `${service}-${credential}`),
        reruns: ['grant', 'revoke'].map((verb) => `${service}-${credential}-${verb}`),
        // Glance has only one Pod, and Nova needs Glance to create an instance.
        mayFail: service === 'glance' ? [...singleReplicaChecks, 'server'] : [],
        timeoutSeconds: 400,
      });
    }
    const after = await listCredentials();
    console.log(`  before: ${before.join(', ')}\n  after: ${after.join(', ')}`);
    expect(after).toHaveLength(before.length);
    expect(after.filter((entry) => before.includes(entry))).toEqual([]);
  },
);

async function rabbitmqctl(...args: string[]): Promise<string[]> {
  const ctl = ['/usr/lib/rabbitmq/bin/rabbitmqctl', '--silent', ...args];
  return (await kubectl(['exec', '-n', controlPlaneNamespace, `${controlPlaneName}-rabbitmq-0`, '--', ...ctl]))
    .trim()
    .split('\n');
}

async function listBrokerUsers(): Promise<string[]> {
  return (await rabbitmqctl('list_users')).filter((line) => line.includes('_'));
}

async function listApplicationCredentials(): Promise<string[]> {
  return (await runControlPlaneSql(`SELECT name FROM ${controlPlaneName}_keystone__keystone.application_credential`))
    .trim()
    .split('\n');
}

const computeAccessScript = `import re, amqp
user, password, host = re.search(r"rabbit://(.*):(.*)@(.*)//", open("/etc/nova/nova.conf").read()).groups()

def bind(channel, key):
    channel.queue_declare("reply_test", exclusive=True)
    channel.queue_bind("reply_test", "nova", key)

for description, vhost, action in [
    ("its own", "/", lambda channel: bind(channel, "compute.test")),
    ("the queue", "/", lambda channel: channel.basic_get("conductor")),
    ("the topic", "/", lambda channel: bind(channel, "conductor")),
    ("elsewhere", "${controlPlaneName}-neutron", lambda channel: None),
]:
    try:
        with amqp.Connection(host, user, password, virtual_host=vhost, ssl={"ca_certs": "/etc/openstack/messaging.crt"}) as connection:
            action(connection.channel())
        print(description + ": allowed")
    except amqp.AMQPError as error:
        print(f"{description}: {type(error).__name__}")
`;
