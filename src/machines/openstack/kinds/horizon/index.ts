/**
 * Horizon, the web dashboard. It does not use `defineOpenStackService`, because it has no database and no catalog
 * entry.
 */

import type { V1PodSpec } from '@kubernetes/client-node';
import * as z from 'zod';
import { Builtin } from '../../../../kube/object.ts';
import type { FileTemplates } from '../../../engine/managed-resource.ts';
import { managedResourceName, secretContentDigest, type RenderContext } from '../../../engine/render-context.ts';
import { apiEndpointColumn, apiService, apiStatusFields, buildApiStatus, ownServiceUrl } from '../../clients/api.ts';
import { configSecret, configSourceDigest } from '../../config/config-secret.ts';
import { checkKeystoneExists } from '../../clients/identity.ts';
import { imageFor } from '../../pods/images.ts';
import { checkReleaseCompatibility } from '../../upgrade/release-check.ts';
import { configFileMounts, kollaVenvBinary } from '../../pods/service-container.ts';
import type { ServiceDescriptor } from '../../service/service-descriptor.ts';
import { commonServiceDependencies, releaseMatchesImageRules } from '../../config/spec-fields.ts';
import { servicePodDefaults } from '../../clients/timeouts.ts';
import { renderUwsgiConfig, uwsgiContainerOptions } from '../../service/uwsgi.ts';
import { drainTimeoutSeconds } from '../../../resources/pods/connection-draining.ts';
import { ingressNetworkPolicy } from '../../../resources/network/network-policy.ts';
import { podDisruptionBudget } from '../../../resources/workloads/pdb.ts';
import { restrictedPodSpec } from '../../../resources/pods/pod-spec.ts';
import { generatedSecret } from '../../../resources/data/secret.ts';
import { deploymentResource } from '../../../resources/workloads/workload.ts';
import { apiCertificateResources, certificateExpiryConditions } from '../../tls/api-certificate.ts';
import { pluginDependencies } from './plugins.ts';
import { keyDirectory, renderSettings, staticDirectory } from './settings.ts';
import { horizonSpec, type HorizonSpec } from './spec.ts';
import { openStackOperator } from '../../operator.ts';
import { egressNetworkPolicy } from '../../../resources/network/egress-policy.ts';
import { patchConditions } from '../../service/patch-check.ts';
import { disabledPatchesEnv, listPatches } from '../../patches/load.ts';
import { httpProxySecrets, withHttpProxy } from '../../clients/http-proxy.ts';
import { caBundleSecrets, getCABundle } from '../../clients/site-cas.ts';
import { defineKindWithOverrides } from '../../../resources/pods/override-check.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { importableEnv } from '../../../engine/programs.ts';

type Scope = RenderContext<HorizonSpec>;

const port = 8080;
const workload = 'web';
const secretKeysId = 'secret-keys';
const configDirectory = '/etc/horizon';
const wsgiModule = 'openstack_dashboard.wsgi';
const localSettingsScript = pythonProgram(import.meta.url, 'scripts/local/local_settings.py');
const preloadScript = pythonProgram(import.meta.url, 'scripts/local/preload.py');
const buildStaticFilesScript = pythonProgram(import.meta.url, 'scripts/build_static_files.py');

const service: ServiceDescriptor = {
  name: 'horizon',
  image: 'horizon',
  uid: 42420,
  wsgiModule,
  usesMessaging: false,
  usesExclusiveVolume: () => false,
  hasAudit: () => false,
  rollback: 'supported',
  checks: {
    script: pythonProgram(import.meta.url, 'scripts/horizon_checks.py'),
    smokeTest: { step: 'sign-in', order: 7, script: pythonProgram(import.meta.url, 'scripts/verify_horizon.py') },
  },
  patches: listPatches(),
  restrictedOptions: [],
  controlPlane: {
    readsPublicUrl: true,
    upgradeAfter: ['Nova'],
    calls: ['block-storage', 'compute', 'image', 'network', 'placement', ...Object.keys(pluginDependencies)],
  },
};

function configFiles(scope: Scope): FileTemplates {
  // Configure uWSGI for large transfers, because users upload disk images through Horizon. Horizon keeps sending an
  // image to Glance after it has responded to the browser.
  const server = { module: `${wsgiModule}:application`, port, handlesLargeTransfers: true };
  return {
    'uwsgi.ini': renderUwsgiConfig(scope, server, scope.cr.spec),
    'settings.json': [renderSettings(scope)],
  };
}

/**
 * Returns a digest of Horizon's configuration files and session keys. A new digest restarts the Pods, because Horizon
 * reads them only at startup.
 */
function startupDigest(scope: Scope): string {
  const name = managedResourceName(scope, secretKeysId);
  const { digests = {} } = scope.lookup.get(Builtin.Secret, { namespace: scope.namespace, name }) ?? {};
  return scope.digest(configSourceDigest(scope, configFiles) + secretContentDigest(scope, { digests }));
}

function buildPodSpec(scope: Scope): V1PodSpec {
  const server = uwsgiContainerOptions(scope, {
    component: workload,
    container: service.name,
    directory: configDirectory,
    port,
    healthPaths: { startupPath: '/auth/login/' },
    workers: { memoryMiB: 256 },
  });
  const settingsPath = `${configDirectory}/settings.json`;
  const shared = {
    image: imageFor(scope, service.image),
    env: {
      ...importableEnv(localSettingsScript),
      HORIZON_SETTINGS: settingsPath,
      HOME: '/tmp',
      ...disabledPatchesEnv(scope),
    },
    mounts: [
      ...configFileMounts(scope, { [settingsPath]: 'settings.json' }),
      { path: keyDirectory, secret: managedResourceName(scope, secretKeysId) },
    ],
    requests: { ...server.requests },
    scheduling: scope.cr.spec,
  };
  return restrictedPodSpec(scope, {
    ...server,
    ...shared,
    name: service.name,
    user: service.uid,
    command: [...server.command, '--import', preloadScript, '--static-map', `/static=${staticDirectory}`],
    mounts: [...shared.mounts, ...server.mounts],
    initContainers: [
      { ...shared, name: 'static-files', command: [kollaVenvBinary('python3'), buildStaticFilesScript] },
    ],
  });
}

const kind = defineKindWithOverrides(
  {
    operator: openStackOperator,
    kind: 'Horizon',
    plural: 'horizons',
    description: 'Horizon deploys the OpenStack Dashboard, the web interface for the users of a cloud.',
    spec: horizonSpec,
    status: z.object({
      ...apiStatusFields,
      apiEndpoint: apiStatusFields.apiEndpoint.describe('URL of the dashboard inside the cluster.'),
      publicEndpoint: apiStatusFields.publicEndpoint.describe('URL of the dashboard for browsers outside the cluster.'),
    }),
    columns: [apiEndpointColumn],
    rules: releaseMatchesImageRules,
  },
  {
    version: 1,
    podDefaults: (scope) => ({ ...servicePodDefaults(scope), env: withHttpProxy(scope), caBundle: getCABundle(scope) }),
    scaleTarget: workload,
    api: { port, hasLongTransfers: true },
    checkpointSecret: secretKeysId,
    dependencies: {
      identity: commonServiceDependencies.identity,
      volumes: { kind: 'Cinder', ref: (cr) => cr.cinderRef },
      ...pluginDependencies,
    },
    steps: {
      SecretsReady: {
        actor: 'createSecrets',
        description: 'The Secrets that contain the keys for session cookies and the configuration exist.',
        completeWhen: 'Secrets exist',
        resources: [
          ingressNetworkPolicy(),
          // The Heat panels fetch templates from user-supplied URLs.
          egressNetworkPolicy(),
          generatedSecret({
            id: secretKeysId,
            // Keep the next, the current and the previous cookie signing key, so that a key rotation signs out no user.
            keys: { '0': { generate: 'fernet', keep: 3 } },
            rotate: { target: secretKeysId },
          }),
          ...apiCertificateResources(workload),
          ...httpProxySecrets,
          ...caBundleSecrets,
          configSecret({ id: 'config', files: configFiles, blocker: checkKeystoneExists }),
        ],
      },
      Deployed: {
        actor: 'deploy',
        description: 'Horizon is running and serves its sign-in page.',
        completeWhen: 'Pods ready',
        dependsOn: ['identity'],
        resources: [
          apiService(workload, port),
          podDisruptionBudget({ workloadId: workload, replicas: (cr) => cr.replicas }),
          deploymentResource({
            id: workload,
            blockedBy: (scope) => checkReleaseCompatibility(scope, imageFor(scope, service.image)),
            drainSeconds: drainTimeoutSeconds.transfers,
            replicas: (cr) => cr.replicas,
            image: (scope) => imageFor(scope, service.image),
            config: startupDigest,
            pod: buildPodSpec,
          }),
        ],
      },
    },
    conditions: (scope) => [...certificateExpiryConditions(scope), ...patchConditions(scope, service.patches)],
    status: (scope) => buildApiStatus(scope, ownServiceUrl(scope, workload, port)),
  },
);

/** The Horizon kind. Horizon is the OpenStack Dashboard, which calls the APIs on behalf of the signed-in user. */
export const horizon = { ...kind, service };
