/** The settings that all services of a site share: several Memcached servers, an HTTP proxy and notifications. */
import { createHash, randomUUID } from 'node:crypto';
import { describe, expect, it, onTestFinished } from 'vitest';
import { readReferenceCloud } from '../../support/reference-cloud.ts';
import { readSecretData, waitForCondition } from '../support/cluster.ts';
import { applyObject, getObject, kubectl, waitFor } from '../support/kubectl.ts';
import { controlPlaneName as name, controlPlaneNamespace as namespace } from '../support/minimal-control-plane.ts';
import { keystoneImage } from '../support/openstack.ts';
import type { ReferenceCloud } from '../support/reference-cloud.ts';

const nodeAddress = '10.88.0.1';
/** Only the proxy can resolve this name. */
const hiddenS3Host = 's3.site.test';
const proxyLogin = { username: 'cloud', password: 'p@ss:w/rd $1' };

/** Apache as a forward proxy that requires a password. */
function buildProxy(): object[] {
  const modules = 'mpm_event authn_core authn_file authz_core authz_user auth_basic proxy proxy_http proxy_connect';
  const config = `${modules
    .split(' ')
    .map((module) => `LoadModule ${module}_module /usr/lib/apache2/modules/mod_${module}.so`)
    .join('\n')}
Listen 3128
ServerName proxy
PidFile /tmp/pid
ErrorLog /dev/stderr
CustomLog /dev/stdout "%u %m %U %>s"
ProxyRequests On
<Proxy *>
AuthType Basic
AuthName proxy
AuthUserFile /etc/proxy/users
Require valid-user
</Proxy>
`;
  const users = `${proxyLogin.username}:{SHA}${createHash('sha1').update(proxyLogin.password).digest('base64')}\n`;
  const metadata = { name: 'proxy', namespace, labels: { test: 'proxy' } };
  const container = {
    name: 'proxy',
    image: keystoneImage,
    command: ['/usr/sbin/apache2', '-d', '/tmp', '-f', '/etc/proxy/config', '-D', 'FOREGROUND'],
    volumeMounts: [{ name: 'config', mountPath: '/etc/proxy' }],
    securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } },
  };
  const pod = {
    containers: [container],
    volumes: [{ name: 'config', configMap: { name: 'proxy' } }],
    hostAliases: [{ ip: nodeAddress, hostnames: [hiddenS3Host] }],
    securityContext: { runAsNonRoot: true, runAsUser: 42425, seccompProfile: { type: 'RuntimeDefault' } },
  };
  return [
    { kind: 'Secret', stringData: proxyLogin },
    { kind: 'ConfigMap', data: { config, users } },
    { kind: 'Service', spec: { selector: metadata.labels, ports: [{ port: 3128 }] } },
    { kind: 'Pod', spec: pod },
  ].map((object) => ({ apiVersion: 'v1', metadata, ...object }));
}

/** Starts the proxy, and returns the fields of the control plane's spec. */
export async function prepareServiceSettings(): Promise<object> {
  for (const object of buildProxy()) await applyObject(object);
  return {
    memcached: { replicas: 2 },
    httpProxy: { url: `http://proxy.${namespace}.svc:3128`, noProxy: [nodeAddress], secretName: 'proxy' },
    notifications: { maxQueueSize: '1Mi' },
  };
}

/** Runs Python in the Pod of Glance, which can reach both Memcached and the broker. */
async function runInGlance<T>(program: string): Promise<T> {
  const command = ['/var/lib/kolla/venv/bin/python3', '-Wignore', '-'];
  const target = ['-n', namespace, `deployment/${name}-glance-api`];
  return JSON.parse(await kubectl(['exec', '-i', ...target, '--', ...command], `import json\n${program}`)) as T;
}

/** Returns the number of tokens that a Memcached server has stored. The client verifies the server's name. */
const countStored = (service: string) =>
  runInGlance<number>(`import memcache
[(_, stats)] = memcache.Client(["${service}.${namespace}.svc:11212"]).get_stats()
print(stats["total_items"])`);

/** Runs Python with `channel`, an AMQP channel to the virtual host of the notifications. */
async function runAsBrokerUser<T>(user: 'consumer' | 'publisher_glance', program: string): Promise<T> {
  const [suffix, key] = user === 'consumer' ? ['-consumer', 'consumer'] : ['', 'glance-publisher'];
  const password = (await readSecretData(namespace, `${name}-rabbitmq-notifications${suffix}`))[key];
  return runInGlance(`import amqp, ssl
tls = {"ca_certs": "/etc/openstack/notifications.crt", "cert_reqs": ssl.CERT_REQUIRED}
connection = amqp.Connection("${name}-rabbitmq.${namespace}.svc:5671", "notifications_${user}", "${password}", virtual_host="notifications", ssl=tls, confirm_publish=True)
connection.connect()
channel = connection.channel()
${program}`);
}

export function describeServiceSettings(getCloud: () => ReferenceCloud): void {
  describe('Notifications', () => {
    it("report a member's actions in each service to a consumer", async () => {
      const { admin, member } = getCloud();
      const id = randomUUID();
      const template = { heat_template_version: '2021-04-16' };
      const group = await admin.json('POST', 'identity/groups', { group: { name: id } });
      await member.json('POST', 'image/v2/images', { name: id });
      await member.json('POST', 'network/v2.0/networks', { network: { name: id } });
      await member.json('POST', 'block-storage/volumes', { volume: { name: id, size: 1 } });
      await member.json('POST', 'compute/os-server-groups', { server_group: { name: id, policies: ['affinity'] } });
      await member.json('POST', 'orchestration/stacks', { stack_name: `stack-${id}`, template });
      const missing = new Set([
        'identity.group.created',
        'image.create',
        'network.create.end',
        'volume.create.end',
        'servergroup.create',
        'orchestration.stack.create.end',
      ]);
      await waitFor(
        'a notification of each service',
        90,
        async () => {
          const events = await runAsBrokerUser<string[]>(
            'consumer',
            `events = []
while message := channel.basic_get("notifications.info", no_ack=True):
    text = json.loads(message.body)["oslo.message"]
    if "${id}" in text or "${group.id}" in text:
        events.append(json.loads(text)["event_type"])
print(json.dumps(events))`,
          );
          for (const event of events) missing.delete(event);
          return missing.size === 0;
        },
        3000,
      ).catch(() => undefined);
      expect([...missing]).toEqual([]);
    });

    it('cannot be read by a publisher, which also cannot use the exchange of another service', async () => {
      const refusals = await runAsBrokerUser(
        'publisher_glance',
        `codes = []
for attempt in (lambda c: c.basic_get("notifications.info"), lambda c: c.queue_bind("notifications.info", "keystone", "#")):
    try:
        attempt(connection.channel())
    except amqp.AccessRefused as error:
        codes.append(error.reply_code)
print(codes)`,
      );
      expect(refusals).toEqual([403, 403]);
    });

    it('are dropped from a full queue, oldest first, and the publisher is not blocked', async () => {
      await runAsBrokerUser(
        'publisher_glance',
        `channel.exchange_declare("glance", "topic", durable=True, auto_delete=False)
channel.queue_declare("unread.info", durable=True, auto_delete=False, arguments={"x-queue-type": "quorum"})
channel.queue_bind("unread.info", "glance", "unread.info")
for index in range(30):
    channel.basic_publish(amqp.Message(str(index).ljust(100_000)), "glance", "unread.info")
print(0)`,
      );
      const kept = await runAsBrokerUser(
        'consumer',
        `kept = []
while message := channel.basic_get("unread.info", no_ack=True):
    kept.append(int(message.body))
channel.queue_delete("unread.info")
print(kept)`,
      );
      // Ten of these messages fit into 1 MiB.
      expect(kept).toEqual(Array.from({ length: 10 }, (_, index) => 20 + index));
    });
  });

  describe('The HTTP proxy', () => {
    it('carries the S3 requests of a backup, and no request to a Service', async () => {
      const { controlPlaneRef, publicKeySecretName, storage } = readReferenceCloud().schedule.spec;
      const s3 = { ...(storage as { s3: object }).s3, endpoint: `http://${hiddenS3Host}:8333`, prefix: 'proxied' };
      const metadata = { name: `proxied-${randomUUID().slice(0, 8)}`, namespace };
      const spec = { controlPlaneRef, publicKeySecretName, storage: { s3 } };
      await applyObject({ apiVersion: 'openstack.k8s.io/v1alpha1', kind: 'OpenStackBackup', metadata, spec });
      onTestFinished(async () => {
        await kubectl(['delete', '-n', namespace, 'openstackbackup', metadata.name]);
      });
      await waitForCondition(namespace, `openstackbackup/${metadata.name}`, 'Ready', 300);

      const log = await kubectl(['logs', '-n', namespace, 'proxy']);
      expect(log).toMatch(
        new RegExp(`^cloud PUT http://${hiddenS3Host}:8333/backups/proxied/${metadata.name}.* 200$`, 'm'),
      );
      expect(log).not.toContain('.svc');
    });
  });

  describe('Two Memcached servers', () => {
    const servers = [`${name}-memcached`, `${name}-memcached-server-1`];
    /** Sends a request with a new token, which Glance must validate and cache. */
    const requestWithNewToken = async () => {
      await getCloud().member.logInAgain();
      await getCloud().member.json('GET', 'image/v2/images?limit=1');
    };

    it('both store tokens', async () => {
      const before = await Promise.all(servers.map(countStored));
      await waitFor('a token on each server', 120, async () => {
        await requestWithNewToken();
        return (await Promise.all(servers.map(countStored))).every((count, index) => count > before[index]!);
      });
    });

    it.each(servers)('serve every request while %s is down, and the other one caches the tokens', async (lost) => {
      // Pause the resource, so that the operator does not restore the Pod.
      const pause = (value: string) =>
        kubectl(['annotate', '-n', namespace, `memcached/${servers[0]}`, `openstack.k8s.io/paused${value}`]);
      await pause('=true');
      onTestFinished(async () => {
        await pause('-');
        await kubectl([
          'wait',
          '-n',
          namespace,
          `deployment/${lost}`,
          '--for=jsonpath={.status.readyReplicas}=1',
          '--timeout=120s',
        ]);
      });
      await waitFor('the pause', 30, async () =>
        JSON.stringify(await getObject(namespace, 'memcached', servers[0]!)).includes('"state":"Paused"'),
      );
      await kubectl(['scale', '-n', namespace, `deployment/${lost}`, '--replicas=0']);
      await waitFor('the loss of the server', 60, () =>
        countStored(lost).then(
          () => false,
          () => true,
        ),
      );

      const survivor = servers.find((server) => server !== lost)!;
      const before = await countStored(survivor);
      for (let request = 0; request < 8; request++) await requestWithNewToken();
      // The client tries ten hashes, so about one token in a thousand finds no server.
      expect((await countStored(survivor)) - before).toBeGreaterThanOrEqual(7);
    });
  });
}
