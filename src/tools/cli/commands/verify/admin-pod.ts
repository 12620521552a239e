import type { V1PodSpec } from '@kubernetes/client-node';
import { caFileName } from '../../../../machines/openstack/tls/server-tls.ts';
import { keystoneApiUrl, keystoneUid } from '../../../../machines/openstack/clients/identity.ts';
import { openStackOperator } from '../../../../machines/openstack/operator.ts';
import { preferredNodes } from '../../../../machines/resources/pods/pod-spec.ts';
import type { TlsSpec } from '../../../../machines/openstack/tls/tls-spec.ts';

type Container = V1PodSpec['containers'][number];

interface AdminCredentials {
  /** Name of the Keystone resource. */
  readonly keystone: string;
  readonly namespace: string;
  readonly region?: string;
  readonly password: { readonly secret: string; readonly key: string } | string;
  /** The `spec.tls` of the Keystone resource. */
  readonly tls?: TlsSpec['tls'];
}

/** Identifies the admin user and project, with the field names of the `auth` section in clouds.yaml. */
export const adminUserIdentity = {
  username: 'admin',
  project_name: 'admin',
  user_domain_name: 'Default',
  project_domain_name: 'Default',
};

const caMountPath = '/etc/openstack';

function caSecretVolumeSource(keystone: string) {
  return { secretName: `${keystone}-config`, items: [{ key: caFileName('apis'), path: 'ca.crt' }] };
}

/**
 * Returns the spec of a run-once Pod with the admin credentials in its `OS_*` environment variables. The Pod complies
 * with the Pod Security level `restricted`.
 */
export function adminClientPodSpec(
  { keystone, namespace, region = 'RegionOne', password, tls }: AdminCredentials,
  { env, ...container }: Pick<Container, 'name' | 'image' | 'command' | 'resources'> & { env: Record<string, string> },
): V1PodSpec {
  const variables = {
    OS_AUTH_URL: `${keystoneApiUrl({ name: keystone, namespace, tls })}/v3`,
    ...(tls === undefined ? {} : { OS_CACERT: `${caMountPath}/ca.crt` }),
    ...Object.fromEntries(
      Object.entries(adminUserIdentity).map(([name, value]) => [`OS_${name.toUpperCase()}`, value]),
    ),
    OS_REGION_NAME: region,
    OS_INTERFACE: 'internal',
    ...env,
    HOME: '/tmp',
  };
  return {
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    ...preferredNodes(openStackOperator),
    securityContext: {
      runAsNonRoot: true,
      runAsUser: keystoneUid,
      runAsGroup: keystoneUid,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    containers: [
      {
        ...container,
        env: [
          ...Object.entries(variables).map(([name, value]) => ({ name, value })),
          typeof password === 'string'
            ? { name: 'OS_PASSWORD', value: password }
            : { name: 'OS_PASSWORD', valueFrom: { secretKeyRef: { name: password.secret, key: password.key } } },
        ],
        securityContext: {
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ['ALL'] },
        },
        volumeMounts: [
          { name: 'tmp', mountPath: '/tmp' },
          ...(tls === undefined ? [] : [{ name: 'trusted', mountPath: caMountPath, readOnly: true }]),
        ],
      },
    ],
    volumes: [
      { name: 'tmp', emptyDir: {} },
      ...(tls === undefined ? [] : [{ name: 'trusted', secret: caSecretVolumeSource(keystone) }]),
    ],
  };
}
