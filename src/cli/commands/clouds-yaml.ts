import { stringify } from 'yaml';
import type { KubeClient } from '../../kube/client.ts';
import { isApiError } from '../../kube/errors.ts';
import { Builtin, type KubeObject, type ObjectRef } from '../../kube/object.ts';
import { plain } from '../../kube/plain.ts';
import { storedStatus } from '../../machines/engine/status/stored.ts';
import { adminPasswordIn } from '../../machines/parts/openstack/identity.ts';
import type { Secured } from '../../machines/parts/spec.ts';
import { messageOf } from '../../web/instances.ts';
import { pickBehind, type CloudVerb } from '../cloud.ts';
import { admin } from './verify/admin-pod.ts';

interface CloudsYaml extends CloudVerb {
  /** CloudVerb for what is reached from inside the cluster, whatever else there is. */
  readonly isInternal: boolean;
}

interface Keystone {
  readonly spec: { readonly region: string; readonly adminPasswordSecretName?: string } & Secured;
  readonly status: { readonly apiEndpoint: string; readonly publicEndpoint?: string };
}

/**
 * Prints the file by which `openstack` and its libraries are the user admin of a cloud, and nothing else: it is sent on as
 * it is. Resolves to the exit code.
 */
export async function cloudsYaml({ isInternal, ...asked }: CloudsYaml): Promise<number> {
  const { cli, client, all } = asked;
  const refuse = (why: string): number => {
    cli.complain(`${plain(why)}\n`);
    return 1;
  };
  if (!all.some(({ summary }) => summary.kind === 'Keystone'))
    return refuse('there is no Keystone here yet: kubectl openstack status -w (another namespace? -n NAMESPACE)');
  const { cr, summary } = pickBehind(asked, 'Keystone', 'is no cloud: name its control plane or its Keystone');
  const { namespace, name, madeBy } = summary;
  const remedy = `kubectl openstack why -n ${namespace} keystone/${name} tells more`;
  const stored = storedStatus(cr);
  const lack = stored?.conditions.find(({ type, status }) => needed.includes(type) && status !== 'True');
  if (stored === undefined || lack !== undefined)
    return refuse(`nobody can log in to Keystone/${name} now: ${lack?.message ?? messageOf(summary)}\n${remedy}`);
  const { spec, status } = cr as KubeObject & Keystone;
  const { secret, key } = adminPasswordIn(name, spec);
  const password = await valueIn(client, { namespace, name: secret }, key);
  if (password === undefined) return refuse(`there is no Secret/${secret} with the key '${key}'\n${remedy}`);
  const publicUrl = isInternal ? undefined : status.publicEndpoint;
  const url = publicUrl ?? status.apiEndpoint;
  const cloud = madeBy?.name ?? name;
  // Of its own authority nobody else knows.
  const isOwn = publicUrl === undefined && url.startsWith('https:');
  const login = {
    auth: { auth_url: url, ...admin, password },
    region_name: spec.region,
    interface: publicUrl === undefined ? 'internal' : 'public',
    identity_api_version: 3,
    ...(isOwn ? { cacert: `${cloud}.crt` } : {}),
  };
  cli.print(fileOf(cloud, login));
  if (isOwn)
    cli.complain(
      plain(
        `whom it trusts: kubectl get -n ${namespace} keystone/${name} -o jsonpath='{.status.certificate.authority}' >${cloud}.crt\n`,
      ),
    );
  if (publicUrl === undefined)
    cli.complain(plain(`${url} answers inside the cluster only: docs/use-your-cloud.md has a Pod that uses it\n`));
  return 0;
}

/** It answers, and admin has the password of the Secret. What else it may wait for, when it is not Ready, is no hindrance. */
const needed = ['Available', 'Bootstrapped'];

/** The text of a clouds.yaml with one cloud. */
export function fileOf(cloud: string, login: object): string {
  // Python reads YAML 1.1, in which `no` and `1:30` are no texts, by the encoding of its machine.
  const style = { version: '1.1', defaultStringType: 'QUOTE_DOUBLE', defaultKeyType: 'PLAIN', lineWidth: 0 } as const;
  return stringify({ clouds: { [cloud]: login } }, style).replaceAll(
    /[^\n -~]/gu,
    (character) => `\\U${character.codePointAt(0)?.toString(16).padStart(8, '0')}`,
  );
}

async function valueIn(client: KubeClient, ref: ObjectRef, key: string): Promise<string | undefined> {
  try {
    const { data = {} } = await client.get<KubeObject & { data?: Record<string, string> }>(Builtin.Secret, ref);
    return data[key] === undefined ? undefined : Buffer.from(data[key], 'base64').toString();
  } catch (error) {
    if (isApiError(error, 'NotFound')) return undefined;
    if (!isApiError(error, 'Forbidden')) throw error;
    const way = 'ask for the right to get it, or somebody who has that for the file';
    throw new Error(`you may not read Secret/${ref.name}, which has the password: ${way}`, { cause: error });
  }
}
