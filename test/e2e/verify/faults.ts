import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { getObject, kubectl, listObjects, waitFor, kubectlTimeoutFlag } from '../support/kubectl.ts';
import { listComponentPods } from '../support/disruption.ts';
import { controlPlaneNamespace, runAdminScript, controlPlaneName } from '../support/minimal-control-plane.ts';

/** A fault that `kubectl openstack verify` must detect. */
export interface VerifyFault {
  /** A short label for the test title. */
  readonly description: string;
  /** The verify step that must fail. Its message must match `messagePattern`. */
  readonly step: string;
  readonly messagePattern: RegExp;
  readonly inject: () => Promise<unknown>;
  readonly repair: () => Promise<unknown>;
}

/**
 * The faults that `kubectl openstack verify` must detect. The test pauses reconciliation before it injects them, so
 * that the operator cannot repair them.
 */
export const verifyFaults: readonly VerifyFault[] = [
  {
    description: 'Keystone is down',
    step: 'token',
    messagePattern: /keystone/,
    ...scaleToZeroFault('keystone api', 'deployment/keystone-api'),
  },
  {
    description: 'the admin Secret has a wrong password',
    step: 'token',
    messagePattern: /Secret\/cloud-keystone-admin-password/,
    inject: async () => {
      originalSecretData = (await getObject(controlPlaneNamespace, 'secret', adminSecretName))?.[
        'data'
      ] as typeof originalSecretData;
      await patchAdminSecret({ password: Buffer.from('another').toString('base64') });
    },
    repair: () => patchAdminSecret(originalSecretData),
  },
  {
    description: 'the catalog has a wrong Glance endpoint',
    step: 'image',
    messagePattern: /glance\.invalid/,
    inject: () => setGlanceEndpoint('https://glance.invalid:13292'),
    repair: () => setGlanceEndpoint(`https://${controlPlaneName}-glance-api.${controlPlaneNamespace}.svc:13292`),
  },
  {
    description: 'Glance is down',
    step: 'image',
    messagePattern: /glance/,
    ...scaleToZeroFault('glance api', 'deployment/glance-api'),
  },
  {
    description: 'Glance cannot write to its volume',
    step: 'image',
    messagePattern: /glance/,
    inject: async () => chmodSync(await getGlanceImageDir(), 0o555),
    repair: async () => chmodSync(await getGlanceImageDir(), 0o2755),
  },
  {
    description: 'Neutron is down',
    step: 'network',
    messagePattern: /neutron/,
    ...scaleToZeroFault('neutron server', 'deployment/neutron-server'),
  },
  {
    description: "OVN's northbound database is down",
    step: 'network',
    messagePattern: /neutron/,
    ...scaleToZeroFault('ovnnetwork nb-db', 'statefulset/ovn-nb-db'),
  },
  {
    description: 'nova-conductor is down',
    step: 'server',
    messagePattern: /conductor/,
    ...scaleToZeroFault('nova conductor', 'deployment/nova-conductor'),
  },
  {
    description: 'nova-compute is down',
    step: 'server',
    messagePattern: /compute/,
    ...scaleToZeroFault('nova compute', 'statefulset/nova-compute'),
  },
  {
    description: 'Placement is down',
    step: 'server',
    messagePattern: /placement/i,
    ...scaleToZeroFault('placement api', 'deployment/placement-api'),
  },
  {
    description: 'RabbitMQ is down',
    step: 'server',
    messagePattern: /nova/,
    ...scaleToZeroFault('rabbitmq server', 'statefulset/rabbitmq'),
  },
  {
    description: 'MariaDB is down',
    step: 'token',
    messagePattern: /keystone/,
    ...scaleToZeroFault('mariadb server', 'statefulset/mariadb'),
  },
];

const adminSecretName = `${controlPlaneName}-keystone-admin-password`;
let originalSecretData: Readonly<Record<string, string>> = {};

function patchAdminSecret(data: object): Promise<string> {
  return kubectl([
    'patch',
    'secret',
    '-n',
    controlPlaneNamespace,
    adminSecretName,
    '--type=merge',
    '-p',
    JSON.stringify({ data }),
  ]);
}

function setGlanceEndpoint(url: string): Promise<string[]> {
  return runAdminScript(
    `openstack endpoint list --service image --interface internal -f value -c ID | xargs openstack endpoint set --url ${url}`,
  );
}

/** Returns the host directory where the Glance volume stores its images. */
async function getGlanceImageDir(): Promise<string> {
  const [claim] = await listObjects(
    controlPlaneNamespace,
    'persistentvolumeclaims',
    '-l',
    'app.kubernetes.io/name=glance',
  );
  const { volumeName } = (claim?.['spec'] ?? {}) as { volumeName?: string };
  const path = '-o=jsonpath={.spec.local.path}';
  return join(await kubectl(['get', 'persistentvolume', volumeName ?? '', path]), 'images');
}

function scaleToZeroFault(component: string, workload: string): Pick<VerifyFault, 'inject' | 'repair'> {
  const [kind, suffix] = workload.split('/');
  const target = ['-n', controlPlaneNamespace, `${kind}/${controlPlaneName}-${suffix}`];
  return {
    inject: async () => {
      await kubectl(['scale', ...target, '--replicas=0']);
      await waitFor(`no Pod of ${component}`, 60, async () => (await listComponentPods(component)).length === 0);
    },
    repair: async () => {
      await kubectl(['scale', ...target, '--replicas=1']);
      await kubectl(['rollout', 'status', ...target, kubectlTimeoutFlag(90)]);
    },
  };
}
