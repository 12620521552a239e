/** Sends requests to the IP addresses of the API Pods and Services of a control plane named `cloud`. */
import { randomUUID } from 'node:crypto';
import { Agent, fetch } from 'undici';
import { tlsPort } from '../../../src/machines/engine/ingress-rules.ts';
import { readSecretData } from '../support/cluster.ts';
import { listObjects } from '../support/kubectl.ts';

/** A certificate names the Service, not the address of a Pod. */
const dispatcher = new Agent({ connect: { rejectUnauthorized: false } });

/** Sends a Buffer as binary data, and any other body as JSON. */
export async function send(token: string, method: string, url: string, body?: object) {
  const isBinary = Buffer.isBuffer(body);
  const response = await fetch(url, {
    dispatcher,
    method,
    headers: {
      'X-Auth-Token': token,
      ...(body && { 'Content-Type': `application/${isBinary ? 'octet-stream' : 'json'}` }),
    },
    ...(body && { body: isBinary ? body : JSON.stringify(body) }),
  });
  const content = Buffer.from(await response.arrayBuffer());
  return { status: response.status, headers: response.headers, content };
}

/** Returns the JSON response. Throws if the status is 400 or higher. */
export async function sendJson<T = Record<string, unknown>>(...request: Parameters<typeof send>): Promise<T> {
  const { status, content } = await send(...request);
  if (status >= 400) throw new Error(`${request[1]} ${request[2]}: HTTP ${status}: ${String(content)}`);
  return JSON.parse(String(content) || '{}') as T;
}

/** Returns the name and the base URL of each API Pod of a service that is not terminating. */
export async function listApiPods(namespace: string, service: 'glance' | 'keystone') {
  const selector = `app.kubernetes.io/name=${service},app.kubernetes.io/component=api`;
  const port = tlsPort({ glance: 9292, keystone: 5000 }[service]);
  return (await listObjects(namespace, 'pods', '-l', selector))
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map((pod) => ({ name: pod.metadata.name, url: `https://${(pod['status'] as { podIP: string }).podIP}:${port}` }));
}

/** Creates a project with a user who has only the role `member`, and returns the token and the catalog of that user. */
export async function logInAsNewMember(namespace: string) {
  const url = `${(await listApiPods(namespace, 'keystone'))[0]?.url}/v3`;
  const logIn = async (name: string, password: string) => {
    const domain = { id: 'default' };
    const identity = { methods: ['password'], password: { user: { name, domain, password } } };
    const auth = { identity, scope: { project: { name, domain } } };
    const { headers, content } = await send('', 'POST', `${url}/auth/tokens`, { auth });
    type Service = { type: string; endpoints: { interface: string; url: string }[] };
    const { catalog } = (JSON.parse(String(content)) as { token: { catalog: Service[] } }).token;
    return { token: headers.get('X-Subject-Token') ?? '', catalog };
  };
  const { password: adminPassword = '' } = await readSecretData(namespace, 'cloud-keystone-admin-password');
  const { token } = await logIn('admin', adminPassword);
  const [name, password] = [`member-${randomUUID().slice(0, 8)}`, randomUUID()];
  type Entity = { id: string };
  const { project } = await sendJson<{ project: Entity }>(token, 'POST', `${url}/projects`, { project: { name } });
  const { user } = await sendJson<{ user: Entity }>(token, 'POST', `${url}/users`, { user: { name, password } });
  const { roles } = await sendJson<{ roles: Entity[] }>(token, 'GET', `${url}/roles?name=member`);
  await sendJson(token, 'PUT', `${url}/projects/${project.id}/users/${user.id}/roles/${roles[0]?.id}`);
  return logIn(name, password);
}

/** Creates the record of an image, and returns its path. */
export async function createImage(token: string, glanceUrl: string, format: string): Promise<string> {
  const image = { name: 'test', disk_format: format, container_format: 'bare' };
  return (await sendJson<{ self: string }>(token, 'POST', `${glanceUrl}/v2/images`, image)).self;
}
