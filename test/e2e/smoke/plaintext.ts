import { randomUUID } from 'node:crypto';
import { expect } from 'vitest';
import { capturePodTraffic } from '../day2/packet-capture.ts';
import { kubectl, listObjects } from '../support/kubectl.ts';
import { controlPlaneName, controlPlaneNamespace as namespace } from '../support/minimal-control-plane.ts';

/** Fails if a token, a password or a key crosses the Pod network unencrypted while `action` runs. */
export async function expectNoPlaintextCredentials(action: () => Promise<void>): Promise<void> {
  const credentials = await listCredentials();
  expect([...credentials.keys()]).toContain(`${controlPlaneName}-keystone-admin-password/password`);
  // As a positive control, one Pod sends a made-up token and password to another without TLS.
  const canary = { token: `gAAAAA${'planted'.repeat(20)}`, password: randomUUID() };
  credentials.set('canary', canary.password);
  const request = `GET /${canary.token}/${canary.password} HTTP/1.0`;
  const script = `exec 3<>/dev/tcp/${controlPlaneName}-keystone-api/13000; echo '${request}' >&3; read -rt 5 <&3 || true`;

  const servers = ['memcached', 'mariadb', 'rabbitmq'];
  const [packets = '', ...packetsByServer] = await capturePodTraffic(async () => {
    await kubectl([
      'exec',
      '-n',
      namespace,
      `deployment/${controlPlaneName}-placement-api`,
      '--',
      'bash',
      '-c',
      script,
    ]);
    await action();
  }, ['tcp', ...(await Promise.all(servers.map(filterForPods)))]);

  // Each server must appear in the capture. These bytes start a TLS record with application data.
  expect(servers.filter((_, index) => packetsByServer[index]?.includes('\x17\x03\x03'))).toEqual(servers);
  // Compare only names and booleans, so that a failure prints no credential.
  const tokens = new Set(packets.match(/gAAAAA[-\w]{100,}/g));
  expect(Array.from(tokens, (token) => token === canary.token)).toEqual([true]);
  expect([...credentials].flatMap(([name, value]) => (packets.includes(value) ? name : []))).toEqual(['canary']);
}

/** Maps `SECRET/KEY` to each generated password and key. */
async function listCredentials(): Promise<Map<string, string>> {
  const secrets = await listObjects(namespace, 'secrets');
  const entries = secrets
    .filter(({ metadata }) => /password|credential|broker-user|-keys$|-kek$/.test(metadata.name))
    .flatMap(({ metadata, data }) =>
      Object.entries((data ?? {}) as Record<string, string>).map(
        ([key, value]) => [`${metadata.name}/${key}`, atob(value)] as const,
      ),
    );
  return new Map(entries.filter(([, value]) => value.length >= 16));
}

async function filterForPods(name: string): Promise<string> {
  const addresses = await kubectl([
    'get',
    'pods',
    '-n',
    namespace,
    `--selector=app.kubernetes.io/name=${name}`,
    '--field-selector=status.phase=Running',
    '--output=jsonpath={.items[*].status.podIP}',
  ]);
  return `host ${addresses.trim().replaceAll(' ', ' or ')}`;
}
