import { afterAll, beforeAll, expect, it } from 'vitest';
import { kubectl, until } from '../support/kubectl.ts';
import { disturb, readyAgain, rotate, sql } from '../support/life.ts';
import { cloud, name } from '../support/whole-cloud.ts';
import { bringUp, single, takeDown } from './cloud.ts';

/** What services log in with, on a highly available cloud under requests that go on. */

// The new Pods of a whole cloud begin on two processors: slow is no failure here.
beforeAll(() => bringUp(60, { leastPrivilege: true }));
afterAll(takeDown);

it('has no administrator of the broker but the one whose password no Pod of a service has', async () => {
  const tags = (await table('list_users')).map((line) => line.replace(/^[^_]*\t|_\d{8}T\d{6}Z\t/, ' ').trim());
  const own = [`neutron_${name}-neutron_service`, `nova_${name}-nova_compute`, `nova_${name}-nova_service`];
  expect(tags.toSorted()).toEqual(['[administrator]', ...own.map((user) => `${user} []`)]);
  expect((await table('list_connections', 'user')).filter((user) => !user.includes('_'))).toEqual([]);
});

it('lets a compute neither read what is for the conductor, nor into the virtual host of another service', async () => {
  const python = ['exec', '-i', '-n', cloud, `${name}-nova-compute-0`, '-c', 'compute', '--', 'python3', '-'];
  expect((await kubectl(python, asCompute)).trim().split('\n')).toEqual([
    'its own: let',
    'the queue: AccessRefused',
    'the topic: AccessRefused',
    'elsewhere: NotAllowed',
  ]);
});

it.each([
  { what: 'broker-user', of: ['neutron', 'nova'], there: users },
  { what: 'app-credential', of: ['glance', 'placement', 'neutron', 'nova'], there: credentials },
])('turns nobody away while every $what is rotated, and leaves none of the former', async ({ what, of, there }) => {
  const before = await there();
  await disturb({
    what: `every ${what} rotated`,
    change: async () => {
      for (const service of of) {
        await rotate(service, service, what, `${service}-${what}`);
        await readyAgain(400);
      }
    },
    reruns: of.flatMap((service) => ['grant', 'revoke'].map((verb) => `${service}-${what}-${verb}`)),
    mayFail: of.includes('glance') ? [...single, 'server'] : [],
    seconds: 400,
  });
  const after = await there();
  console.log(`  before: ${before.join(', ')}\n  after: ${after.join(', ')}`);
  expect(after).toHaveLength(before.length);
  expect(after.filter((each) => before.includes(each))).toEqual([]);
});

it('removes all application credentials and broker users when leastPrivilege is disabled', async () => {
  await kubectl(['patch', '-n', cloud, `oscp/${name}`, '--type=merge', '-p', '{"spec":{"leastPrivilege":false}}']);
  const secrets = () => kubectl(['get', 'secrets', '-n', cloud, '-o', 'name']);
  await until('the Secrets to be deleted', 1200, async () => !/app-credential|broker-user/.test(await secrets()), 5000);
  await readyAgain(400);
  expect(await users()).toEqual([]);
  expect((await credentials()).filter((each) => each.startsWith('openstack-operator-'))).toEqual([]);
  expect(await table('list_vhosts')).toEqual(['/']);
});

async function table(...words: string[]): Promise<string[]> {
  const ctl = ['/usr/lib/rabbitmq/bin/rabbitmqctl', '--silent', ...words];
  return (await kubectl(['exec', '-n', cloud, `${name}-rabbitmq-0`, '--', ...ctl])).trim().split('\n');
}

async function users(): Promise<string[]> {
  return (await table('list_users')).filter((line) => line.includes('_'));
}

async function credentials(): Promise<string[]> {
  return (await sql(`SELECT name FROM ${name}_keystone__keystone.application_credential`)).trim().split('\n');
}

const asCompute = `import re, amqp
user, password, host = re.search(r"rabbit://(.*):(.*)@(.*)//", open("/etc/nova/nova.conf").read()).groups()

def bind(channel, key):
    channel.queue_declare("reply_test", exclusive=True)
    channel.queue_bind("reply_test", "nova", key)

for what, vhost, do in [
    ("its own", "/", lambda channel: bind(channel, "compute.test")),
    ("the queue", "/", lambda channel: channel.basic_get("conductor")),
    ("the topic", "/", lambda channel: bind(channel, "conductor")),
    ("elsewhere", "${name}-neutron", lambda channel: None),
]:
    try:
        with amqp.Connection(host, user, password, virtual_host=vhost, ssl={"ca_certs": "/etc/openstack/messaging.crt"}) as connection:
            do(connection.channel())
        print(what + ": let")
    except amqp.AMQPError as error:
        print(f"{what}: {type(error).__name__}")
`;
