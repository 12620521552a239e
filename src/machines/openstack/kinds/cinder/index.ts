/** Cinder, the Block Storage service: its API, scheduler, volume service and backup service. */

import { Builtin } from '../../../../kube/object.ts';
import { asset, shellCommand, pythonProgram } from '../../../engine/asset.ts';
import { managedResourceName, type RenderContext } from '../../../engine/render-context.ts';
import { instanceUserStatus, instanceUserStatusFields } from '../../ceph/instance-users.ts';
import { middlewareSections } from '../../config/component-config.ts';
import { defineOpenStackService } from '../../service/define-service.ts';
import { castellanRestrictedOptions } from '../../config/forbidden-options.ts';
import { nodeRole } from '../../credentials/node-user.ts';
import { withRelaxedPythonGc } from '../../pods/service-container.ts';
import { infrequentReadiness, type ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { cinderAudit } from './audit.ts';
import { claimContainer, claimResources, claimStatus, listBackendClaims, withClaims } from './claims.ts';
import { cinderApiPort, cinderUid as uid, claimStatusFields } from './client.ts';
import { backendSection, backendSectionPatterns, cinderConfigPath, cinderSections } from './config.ts';
import { cleanUpJob, volumeTypesJob } from './jobs.ts';
import { cinderRestrictedOptions } from './restricted-options.ts';
import { cinderCephUsage, cinderFields, cinderValidationRules, type CinderSpec } from './spec.ts';
import { cinderCeph as ceph, cinderS3 as s3 } from './storage.ts';
import type { RuntimePatch } from '../../patches/patch.ts';
import { patches } from './patches.ts';

const loadPolicyScript = pythonProgram(import.meta.url, 'scripts/load_cinder_policy.py');
const workerPatches = [patches['cinder-heartbeat'], patches['cinder-root-helper']];
const hasHeartbeatsScript = asset(import.meta.url, 'scripts/has_heartbeats.sh');

/**
 * The requests that nova-compute sends without the token of a user: when it confirms a resize, offloads a shelved
 * instance, or completes a deletion or a reboot in the background. Source: `nova/compute/manager.py`.
 * Each is a regular expression in which `ID` stands for a UUID. Only a GET request may have a query string.
 */
const nodeRequests = [
  '(GET|POST|PUT|DELETE) /attachments(/detail|/ID|/ID/action)?',
  'GET /volumes/ID(/encryption)?',
  'DELETE /volumes/ID',
].map((request) => request.replaceAll('ID', '[0-9a-f-]{36}'));

/**
 * Returns the container settings for cinder-scheduler, cinder-volume or cinder-backup. The container is ready while
 * its service sends heartbeats.
 *
 * Cinder never retries a driver that failed to initialize, so the startup probe restarts the container after five
 * minutes without these heartbeats.
 */
function workerContainer({ command }: ContainerOptions, ...others: RuntimePatch[]): Partial<ContainerOptions> {
  const probe = { exec: { command: shellCommand(hasHeartbeatsScript) }, timeoutSeconds: 5 };
  return {
    command: withRelaxedPythonGc(command, [...workerPatches, ...others]),
    env: { HEARTBEAT_DIRECTORY: '/tmp/heartbeats' },
    startup: { ...probe, periodSeconds: 3, failureThreshold: 100 },
    readiness: { ...probe, ...infrequentReadiness },
    // On shutdown, a Cinder service waits up to a minute for its running operations to finish.
    gracePeriodSeconds: 90,
  };
}

function refuseEncryption(backends: CinderSpec['backends']) {
  const list = (field: 'pool' | 'storage') => backends.flatMap((each) => (each[field] ? each.name : [])).join(',');
  return list('storage') === '' ? [] : [[patches['cinder-claim-encryption'], list('pool'), list('storage')] as const];
}

/** The files with the accepted S3 key. cinder-backup mounts them, so that it restarts when the key changes. */
const s3KeyFiles = {
  OS_DEFAULT__BACKUP_S3_STORE_ACCESS_KEY: 's3-key-id',
  OS_DEFAULT__BACKUP_S3_STORE_SECRET_KEY: 's3-secret',
};

function backupContainer(scope: RenderContext<CinderSpec>, defaults: ContainerOptions): Partial<ContainerOptions> {
  const { spec } = scope.cr;
  const claims = listBackendClaims(spec);
  const usesFiles = claims.length > 0 || (spec.backup?.storage ?? spec.backup?.s3) !== undefined;
  const worker = { ...defaults, ...workerContainer(defaults, ...(usesFiles ? [patches['cinder-claim-backups']] : [])) };
  const secret = managedResourceName(scope, 'config');
  const { AWS_ACCESS_KEY_ID: isS3, AWS_SECRET_ACCESS_KEY: _, ...s3Env } = s3.clientEnv(scope);
  const keyEnv = isS3 && Object.fromEntries(Object.entries(s3KeyFiles).map(([name, key]) => [name, { secret, key }]));
  const container = { ...worker, env: { ...worker.env, ...s3Env, ...keyEnv } };
  return { ...container, ...claimContainer(scope, container, 'backup', claims) };
}

/** The Cinder kind. Cinder is the OpenStack Block Storage service, which provides volumes for instances. */
export const cinder = defineOpenStackService({
  kind: 'Cinder',
  description:
    'Cinder deploys the OpenStack Block Storage service, which stores volumes in Ceph or on PersistentVolumeClaims.',
  image: 'cinder-api',
  uid,
  // Cinder's Keystone user needs the admin role. Without it, Glance does not return the RBD location of a private
  // image, which Cinder needs to clone that image.
  catalog: {
    type: 'block-storage',
    roles: ['admin', 'service'],
    path: '/v3',
    alias: { type: 'volumev3', name: 'cinderv3' },
  },
  fields: cinderFields,
  crd: {
    status: { ...instanceUserStatusFields, ...claimStatusFields },
    rules: cinderValidationRules,
    minimalSpec: { ceph: { fsid: '11111111-2222-4333-8444-555555555555', monitors: ['192.0.2.1'] } },
  },
  messaging: {},
  notificationExchange: 'openstack',
  storage: [ceph, s3],
  audit: cinderAudit,
  api: {
    port: cinderApiPort,
    wsgi: 'cinder.wsgi.api:application',
    healthPath: '/healthcheck',
    preload: ({ backends }) => [
      loadPolicyScript,
      [patches['node-requests'], nodeRole, nodeRequests.join('|')],
      patches['cinder-internal-keystone'],
      patches['cinder-restored-volumes'],
      ...refuseEncryption(backends),
    ],
  },
  workers: {
    scheduler: {
      command: ['cinder-scheduler'],
      image: 'cinder-scheduler',
      scaling: 'replicated',
      container: (_scope, defaults) => workerContainer(defaults),
    },
    // Only one Pod may run for each backend. Its Pods use the same Cinder host name, so a second Pod would reset the
    // volume operations in progress of the first one when it starts.
    volume: {
      command: ['cinder-volume'],
      image: 'cinder-volume',
      scaling: 'exclusive',
      backends: {
        list: ({ backends }) => backends.map(backendSection),
        variable: 'OS_DEFAULT__ENABLED_BACKENDS',
        container: (section) => (scope, defaults) => {
          const own = scope.cr.spec.backends.some((each) => each.storage && backendSection(each) === section);
          const container = {
            ...defaults,
            ...workerContainer(defaults, ...(own ? [patches['cinder-claim-volumes']] : [])),
          };
          return {
            ...container,
            requests: { memory: '384Mi' },
            ...claimContainer(scope, container, `volume-${section}`),
          };
        },
      },
      mountedFiles: ({ cr }) => ceph.mountedFiles(cr.spec, ['rbd']),
    },
    backup: {
      command: ['cinder-backup'],
      image: 'cinder-backup',
      scaling: 'exclusive',
      isEnabled: ({ backup }) => backup !== undefined,
      // Mount both Ceph keyrings. cinder-backup reads volumes as the user in `spec.rbd`, and writes backups as the user
      // in `spec.backup`.
      mountedFiles: (scope) => ({
        ...ceph.mountedFiles(scope.cr.spec),
        ...s3.mountedFiles(scope),
        ...(scope.cr.spec.backup?.s3 &&
          Object.fromEntries(Object.values(s3KeyFiles).map((key) => [`/etc/cinder/${key}`, key]))),
      }),
      container: backupContainer,
    },
  },
  database: { sync: ['cinder-manage', 'db', 'sync'], rollback: 'supported' },
  housekeeping: ({ days }) => [['cinder-manage', 'db', 'purge', days]],
  config: { [cinderConfigPath]: cinderSections },
  optionReaders: {
    [`${middlewareSections} DEFAULT/osapi_*`]: ['api'],
    'DEFAULT/scheduler_* DEFAULT/capacity_weight_multiplier': ['scheduler'],
    [`backend_defaults ${backendSectionPatterns.join(' ')}`]: ['volume'],
    'DEFAULT/backup_ceph_* DEFAULT/backup_s3_*': ['backup'],
  },
  files: (scope) => ({ ...ceph.files(scope), ...s3.files(scope) }),
  checks: {
    script: pythonProgram(import.meta.url, 'scripts/cinder_checks.py'),
    smokeTest: { step: 'volume', order: 1, script: pythonProgram(import.meta.url, 'scripts/verify_cinder.py') },
    adminPaths: ['/v3/os-services', '/v3/scheduler-stats/get_pools', '/v3/volumes'],
  },
  backendSections: Object.fromEntries(backendSectionPatterns.map((pattern) => [pattern, 'backend_defaults'])),
  patches,
  restrictedOptions: [cinderRestrictedOptions, castellanRestrictedOptions],
  stepDescriptions: { Deployed: 'The Cinder API is ready, and the other Cinder services send heartbeats.' },
  steps: ({ Deployed, Bootstrapped, ...earlierSteps }, { container }) => {
    const jobContainer = (scope: RenderContext<CinderSpec>, name: string) => container(scope, name, ['python3']);
    const resources = Deployed.resources
      .filter((resource) => resource !== ceph.check && resource !== s3.check)
      .map((resource) => (['volume', 'backup'].includes(resource.id) ? withClaims(resource) : resource));
    const workloads = resources.filter(({ type }) => type === Builtin.Deployment);
    return {
      ...earlierSteps,
      BackendsReady: {
        actor: 'prepareBackends',
        description: 'Cinder can write to its Ceph pools and its S3 bucket, and each backend has a volume type.',
        completeWhen: 'storage checks passed',
        dependsOn: ['database'],
        resources: [ceph.check, s3.check, volumeTypesJob(jobContainer)],
      },
      Deployed: { ...Deployed, resources: [...claimResources, ...resources] },
      Bootstrapped,
      DBCleanedUp: {
        actor: 'cleanUpDatabase',
        description: 'The online data migrations have completed, and the records of removed services are deleted.',
        completeWhen: 'db-clean-up Job succeeded',
        dependsOn: ['database'],
        resources: [cleanUpJob(jobContainer, workloads)],
      },
    };
  },
  status: (scope) => ({ ...instanceUserStatus(scope), ...claimStatus(scope) }),
  controlPlane: { upgradeAfter: ['Glance'], calls: ['compute', 'image', 'key-manager'], cephUsage: cinderCephUsage },
});
