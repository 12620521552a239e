import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

type Entry = Record<string, unknown> & { readonly id: string };

/** The HTTP status code, the response body and the `X-Subject-Token` header. */
type Reply = readonly [number, object?, string?];

const errorBody = (text: string) => ({ error: { message: text } });

/**
 * An in-memory implementation of the part of the Keystone API that the Jobs use. Like Keystone, it rejects duplicate
 * user and project names but allows duplicate services and endpoints.
 */
export class FakeKeystoneServer {
  readonly users: Entry[] = [];
  readonly projects: Entry[] = [];
  readonly domains: Entry[] = [];
  readonly roles: Entry[] = [];
  readonly services: Entry[] = [];
  readonly endpoints: Entry[] = [];
  /** Role assignments in the form `project/user/role`, using names instead of IDs. */
  readonly grants = new Set<string>();
  /** If set, the server closes the connection of every second request without a response. */
  isUnreliable = false;
  #requests = 0;
  readonly #server = createServer((request, response) => {
    if (this.isUnreliable && this.#requests++ % 2 === 0) return void response.destroy();
    const reply = this.#handle(request).catch((error: unknown): Reply => [400, errorBody(String(error))]);
    void reply.then(([code, body, token]) => {
      if (token !== undefined) response.setHeader('X-Subject-Token', token);
      response.writeHead(code, { 'Content-Type': 'application/json', Connection: 'close' });
      response.end(body === undefined ? undefined : JSON.stringify(body));
    });
  });
  #lastId = 0;

  async start(): Promise<this> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    return this;
  }

  /** Creates the same objects as `keystone-manage bootstrap`. Existing objects are reused. */
  bootstrap(password: string, url: string, region: string): void {
    const findOrAdd = (entries: Entry[], body: Record<string, unknown>): Entry =>
      entries.find(({ name }) => name === body['name']) ?? this.#add(entries, body);
    findOrAdd(this.projects, { name: 'admin', domain_id: 'default' });
    for (const role of ['admin', 'service', 'member']) findOrAdd(this.roles, { name: role });
    Object.assign(findOrAdd(this.users, { name: 'admin', domain_id: 'default' }), { password });
    this.grants.add('admin/admin/admin');
    const { id } = findOrAdd(this.services, { name: 'keystone', type: 'identity' });
    for (const name of ['internal', 'public']) {
      if (
        this.endpoints.some(
          ({ service_id, interface: endpointInterface }) => service_id === id && endpointInterface === name,
        )
      )
        continue;
      this.#add(this.endpoints, { service_id: id, interface: name, region_id: region, url });
    }
  }

  get address(): string {
    const { port } = this.#server.address() as AddressInfo;
    return `127.0.0.1:${port}`;
  }

  async stop(): Promise<void> {
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #add(entries: Entry[], body: Record<string, unknown>): Entry {
    const entry = { ...body, id: `id${(this.#lastId += 1)}` };
    entries.push(entry);
    return entry;
  }

  async #handle(request: IncomingMessage): Promise<Reply> {
    const { method, url = '' } = request;
    const { pathname, searchParams } = new URL(url, 'http://keystone');
    const rawBody = await text(request);
    const body = (rawBody === '' ? {} : JSON.parse(rawBody)) as Record<string, Record<string, unknown>>;
    if (pathname === '/bootstrap') {
      const { password, url: endpointUrl, region } = body as unknown as Record<string, string>;
      this.bootstrap(password ?? '', endpointUrl ?? '', region ?? '');
      return [204];
    }
    if (pathname === '/v3/auth/tokens') return this.#issueToken(body);
    if (request.headers['x-auth-token'] !== 'admin') return [403, errorBody('admin only')];
    const [kind = '', id, , user, roles, role] = pathname.split('/').slice(2);
    if (roles !== undefined) return this.#grantRole(method, id, user, role);
    const entries = (this as unknown as Record<string, Entry[]>)[kind] ?? [];
    const singular = kind.slice(0, -1);
    const fields = body[singular] ?? {};
    if (method === 'GET') {
      const found = entries.filter((entry) => [...searchParams].every(([field, value]) => entry[field] === value));
      return [200, { [kind]: found.map(({ password: _, ...publicFields }) => publicFields) }];
    }
    if (method === 'POST') {
      const isTaken = ['users', 'projects'].includes(kind) && entries.some(({ name }) => name === fields['name']);
      return isTaken ? [409, errorBody('Duplicate entry')] : [201, { [singular]: this.#add(entries, fields) }];
    }
    const index = entries.findIndex((entry) => entry.id === id);
    const entry = entries[index];
    if (entry === undefined) return [404, errorBody('not found')];
    if (method === 'PATCH') return [200, { [singular]: Object.assign(entry, fields) }];
    entries.splice(index, 1);
    return [204];
  }

  /** Grants a role to a user on a project or a domain. */
  #grantRole(method: string | undefined, project?: string, user?: string, role?: string): Reply {
    const nameById = (entries: readonly Entry[], id?: string) => entries.find((entry) => entry.id === id)?.['name'];
    const projectAndUser = `${String(nameById([...this.projects, ...this.domains], project))}/${String(nameById(this.users, user))}`;
    const grant = `${projectAndUser}/${String(nameById(this.roles, role))}`;
    if (grant.includes('undefined')) return [404, errorBody('not found')];
    if (method !== 'PUT') return [405, errorBody('method not allowed')];
    this.grants.add(grant);
    return [204];
  }

  /** Issues a project-scoped token if the password is correct and the user has a role in the project. */
  #issueToken(body: unknown): Reply {
    const { auth } = body as {
      auth: {
        identity: { password: { user: { name: string; password: string } } };
        scope: { project?: { name: string }; domain?: { id: string } };
      };
    };
    const { name, password } = auth.identity.password.user;
    const project =
      auth.scope.project?.name ?? String(this.domains.find(({ id }) => id === auth.scope.domain?.id)?.['name']);
    const user = this.users.find((entry) => entry['name'] === name && entry['password'] === password);
    const isMember = [...this.grants].some((grant) => grant.startsWith(`${project}/${name}/`));
    if (user === undefined || !isMember) return [401, errorBody('The request you have made requires authentication.')];
    const domain = { id: 'default', name: 'Default' };
    const token = {
      methods: ['password'],
      user: { id: user.id, name, domain },
      project: { id: project, name: project, domain },
      roles: [],
      catalog: [],
      issued_at: '2026-01-01T00:00:00.000000Z',
      expires_at: '2100-01-01T00:00:00.000000Z',
    };
    return [201, { token }, name];
  }
}
