import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { get, kubectl, list, until, within } from '../support/kubectl.ts';
import { podsOf } from '../support/life.ts';
import { cloud, lines, name } from '../support/whole-cloud.ts';

export interface Fault {
  /** What a person would call it. */
  readonly fault: string;
  /** The step that fails for it, and by which words one finds it. */
  readonly step: string;
  readonly says: RegExp;
  readonly plant: () => Promise<unknown>;
  readonly mend: () => Promise<unknown>;
}

/** Planted while every resource of the cloud is paused: the operator would mend them. */
export const faults: readonly Fault[] = [
  {
    fault: 'no Pod of Keystone',
    step: 'token',
    says: /keystone/,
    ...without('keystone api', 'deployment/keystone-api'),
  },
  {
    fault: 'another password in the Secret',
    step: 'token',
    says: /Secret\/cloud-keystone-admin-password/,
    plant: async () => {
      password = (await get(cloud, 'secret', admin))?.['data'] as typeof password;
      await setPassword({ password: Buffer.from('another').toString('base64') });
    },
    mend: () => setPassword(password),
  },
  {
    fault: 'the catalog says where no Glance is',
    step: 'image',
    says: /glance\.invalid/,
    plant: () => setUrl('http://glance.invalid:9292'),
    mend: () => setUrl(`http://${name}-glance-api.${cloud}.svc:9292`),
  },
  { fault: 'no Pod of Glance', step: 'image', says: /glance/, ...without('glance api', 'deployment/glance-api') },
  {
    fault: 'Glance may not write to its volume',
    step: 'image',
    says: /glance/,
    plant: async () => chmodSync(await store(), 0o555),
    mend: async () => chmodSync(await store(), 0o2755),
  },
  {
    fault: 'no Pod of Neutron',
    step: 'network',
    says: /neutron/,
    ...without('neutron server', 'deployment/neutron-server'),
  },
  {
    fault: "OVN's northbound database is gone",
    step: 'network',
    says: /neutron/,
    ...without('ovnnetwork nb-db', 'statefulset/ovn-nb-db'),
  },
  {
    fault: 'no conductor of Nova',
    step: 'server',
    says: /conductor/,
    ...without('nova conductor', 'deployment/nova-conductor'),
  },
  { fault: 'no compute', step: 'server', says: /compute/, ...without('nova compute', 'statefulset/nova-compute') },
  {
    fault: 'no Pod of Placement',
    step: 'server',
    says: /placement/i,
    ...without('placement api', 'deployment/placement-api'),
  },
  { fault: 'RabbitMQ is gone', step: 'server', says: /nova/, ...without('rabbitmq server', 'statefulset/rabbitmq') },
  { fault: 'MariaDB is gone', step: 'token', says: /keystone/, ...without('mariadb server', 'statefulset/mariadb') },
];

const admin = `${name}-keystone-admin-password`;
let password: Readonly<Record<string, string>> = {};

function setPassword(data: object): Promise<string> {
  return kubectl(['patch', 'secret', '-n', cloud, admin, '--type=merge', '-p', JSON.stringify({ data })]);
}

function setUrl(url: string): Promise<string[]> {
  return lines(
    `openstack endpoint list --service image --interface internal -f value -c ID | xargs openstack endpoint set --url ${url}`,
  );
}

/** The folder on this machine that the volume of Glance is. */
async function store(): Promise<string> {
  const [claim] = await list(cloud, 'persistentvolumeclaims', '-l', 'app.kubernetes.io/name=glance');
  const { volumeName } = (claim?.['spec'] ?? {}) as { volumeName?: string };
  const path = '-o=jsonpath={.spec.local.path}';
  return join(await kubectl(['get', 'persistentvolume', volumeName ?? '', path]), 'images');
}

function without(component: string, workload: string): Pick<Fault, 'plant' | 'mend'> {
  const [kind, id] = workload.split('/');
  const target = ['-n', cloud, `${kind}/${name}-${id}`];
  return {
    plant: async () => {
      await kubectl(['scale', ...target, '--replicas=0']);
      await until(`no Pod of ${component}`, 60, async () => (await podsOf(component)).length === 0);
    },
    mend: async () => {
      await kubectl(['scale', ...target, '--replicas=1']);
      await kubectl(['rollout', 'status', ...target, within(90)]);
    },
  };
}
