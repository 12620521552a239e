/** Finds the instances and volumes that the removal of a cloud would delete. */
import type { KubeClient } from '../../../kube/client.ts';
import { Builtin } from '../../../kube/object.ts';
import { kinds } from '../../../machines/index.ts';
import { keystoneAdminPasswordRef } from '../../../machines/openstack/clients/identity.ts';
import { readSecretValue, readApiCABundle, type Keystone } from '../../cli/commands/clouds-yaml.ts';
import { formatNames } from '../../cli/commands/preflight/result.ts';
import { adminUserIdentity } from '../../cli/commands/verify/admin-pod.ts';
import { toLine } from '../../cli/format.ts';
import { listCustomResources } from '../../cli/resource-entries.ts';
import { logIn } from '../../cli/openstack-api.ts';

const collections = [
  { noun: 'Instances', service: 'compute', key: 'servers' },
  { noun: 'Volumes', service: 'block-storage', key: 'volumes' },
] as const;

/** Returns undefined only if the APIs confirm that no project has an instance or a volume. */
export async function describeUserData(client: KubeClient, namespace: string): Promise<string | undefined> {
  const entries = await listCustomResources(client, kinds, namespace);
  const { items: claims } = await client.list(Builtin.PersistentVolumeClaim, { namespace });
  if (claims.length === 0) return undefined;
  try {
    const [entry, other] = entries.filter(({ cr }) => cr.kind === 'Keystone');
    const keystone: Keystone | undefined = entry?.cr;
    const url = keystone?.status?.publicEndpoint;
    if (keystone === undefined || url === undefined || other !== undefined)
      throw new Error('the namespace does not have exactly one Keystone with a public endpoint');
    const { secret, key } = keystoneAdminPasswordRef(keystone.metadata.name, keystone.spec ?? {});
    const password = (await readSecretValue(client, { namespace, name: secret }, key)) ?? '';
    const api = await logIn({ ...adminUserIdentity, auth_url: url, password }, readApiCABundle(keystone));
    const lines: string[] = [];
    for (const collection of collections) {
      type Page = Record<typeof collection.key, { id: string; name: string | null }[]>;
      const items = (await api<Page>(collection.service, `/${collection.key}?all_tenants=1`))[collection.key];
      if (items.length > 0)
        lines.push(`  ${collection.noun}: ${toLine(formatNames(items.map(({ id, name }) => name || id)))}`);
    }
    return lines.length === 0 ? undefined : `The cloud has instances or volumes:\n${lines.join('\n')}`;
  } catch (error) {
    return `The cloud may have instances and volumes, but they cannot be listed: ${toLine((error as Error).message)}`;
  }
}
