/** Manila, the Shared File Systems service: its API, scheduler and share service on native CephFS. */

import * as z from 'zod';
import type { RenderContext } from '../../../engine/render-context.ts';
import { jobResource } from '../../../resources/jobs/job.ts';
import type { ContainerOptions } from '../../../resources/pods/pod-spec.ts';
import { cephConfigPath, defineCephClient } from '../../ceph/client.ts';
import { cephClusterField, cephFileSystemField, cephUserFields } from '../../ceph/spec.ts';
import { middlewareSections } from '../../config/component-config.ts';
import { castellanRestrictedOptions } from '../../config/forbidden-options.ts';
import type { IniSections } from '../../config/secret-encodings.ts';
import { databaseJobMutex, verifyDatabaseDataID } from '../../database/database.ts';
import { imageTagRequiredRules, relatedServiceImage } from '../../pods/images.ts';
import type { ServiceSpec } from '../../service/service-spec.ts';
import { defineOpenStackService } from '../../service/define-service.ts';
import { messagingProbePorts, type MessagingSpec } from '../../clients/messaging.ts';
import { definePolicyDefaults } from '../../service/policy.ts';
import {
  configFileMounts,
  kollaVenvBinary,
  tcpConnectedProbes,
  withRelaxedPythonGc,
} from '../../pods/service-container.ts';
import { manilaRestrictedOptions } from './restricted-options.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { patches } from './patches.ts';

const uid = 42429;
const configPath = '/etc/manila/manila.conf';
const backend = 'cephfs';
const defaultShareType = 'default';

const workerPatches = [patches['manila-finish-requests'], patches['manila-scheduler-start']];
const createShareTypeScript = pythonProgram(import.meta.url, 'scripts/create_share_type.py');

const fields = {
  ceph: cephClusterField,
  cephfs: z
    .strictObject({
      fileSystem: cephFileSystemField
        .default('cephfs')
        .describe('Name of the existing CephFS file system for shares. Defaults to cephfs.'),
      ...cephUserFields('manila'),
    })
    .prefault({})
    .describe('CephFS file system that stores the shares, and the Ceph user with which Manila manages them.'),
};

type Spec = ServiceSpec<typeof fields>;
type Scope = RenderContext<Spec>;

/** Only the image of manila-share has Ceph's Python bindings. */
const shareImage = (scope: Scope) => relatedServiceImage(scope, 'manila-api', 'manila-share');

const ceph = defineCephClient<Spec>({
  users: { cephfs: ({ cephfs }) => ({ ...cephfs, pools: [] }) },
  image: shareImage,
  uid,
  locations: { contents: 'shares', list: (spec) => [`cephfs://${spec.ceph.fsid}/${spec.cephfs.fileSystem}`] },
});

/** The role `service` could otherwise manage the resource locks of all projects. The compute nodes have that role. */
const policy = definePolicyDefaults<Spec>('manila', () => true, { admin_or_service_api: 'role:admin' });

function manilaSections({ cr: { spec } }: Scope): IniSections {
  return {
    DEFAULT: {
      // Manila stores the host with each share, and sends all requests for that share to it. It must never change.
      host: 'manila',
      state_path: '/tmp',
      enabled_share_backends: backend,
      enabled_share_protocols: 'CEPHFS',
      default_share_type: defaultShareType,
    },
    [backend]: {
      share_driver: 'manila.share.drivers.cephfs.driver.CephFSDriver',
      share_backend_name: backend,
      driver_handles_share_servers: false,
      cephfs_conf_path: cephConfigPath,
      cephfs_auth_id: spec.cephfs.user,
      cephfs_filesystem_name: spec.cephfs.fileSystem,
    },
  };
}

/**
 * Returns the container settings for manila-scheduler or manila-share. manila-share connects to RabbitMQ only after its
 * driver has listed the subvolumes of the file system, so the probes also prove the backend. The state in Manila's
 * service list does not, because every start refreshes it. Source: `Service.start` in `manila/service.py`.
 */
function workerContainer(scope: Scope, { command }: ContainerOptions): Partial<ContainerOptions> {
  return {
    command: withRelaxedPythonGc(command, workerPatches),
    ...tcpConnectedProbes(...messagingProbePorts(scope as Scope & RenderContext<MessagingSpec>)),
    // On shutdown, a service waits up to a minute for its running operations. Nothing resumes an interrupted one.
    gracePeriodSeconds: 90,
  };
}

/** The Manila kind. Manila is the OpenStack Shared File Systems service. */
export const manila = defineOpenStackService({
  kind: 'Manila',
  description: 'Manila deploys the OpenStack Shared File Systems service, which provides shares in CephFS.',
  image: 'manila-api',
  uid,
  // The dashboard plugin knows only this type. Other clients accept it as an alias of `shared-file-system`.
  catalog: { type: 'sharev2', path: '/v2' },
  fields,
  crd: {
    rules: imageTagRequiredRules('manila-api'),
    minimalSpec: { ceph: { fsid: '11111111-2222-4333-8444-555555555555', monitors: ['192.0.2.1'] } },
  },
  messaging: {},
  notificationExchange: 'openstack',
  storage: [ceph],
  audit: {
    script: pythonProgram(import.meta.url, 'scripts/audit_shares.py'),
    settings: ({ cr: { spec } }) => ({
      config: configPath,
      user: spec.cephfs.user,
      fileSystem: spec.cephfs.fileSystem,
    }),
    container: (scope) => ({
      image: shareImage(scope),
      user: uid,
      mounts: configFileMounts(scope, { [configPath]: 'manila.conf', ...ceph.mountedFiles(scope.cr.spec) }),
    }),
  },
  api: {
    port: 8786,
    wsgi: 'manila.wsgi.api:application',
    healthPath: '/healthcheck',
    preload: [pythonProgram(import.meta.url, 'scripts/load_manila_policy.py')],
    mountedFiles: ({ cr }) => policy.mountedFiles(cr.spec),
  },
  workers: {
    scheduler: {
      command: ['manila-scheduler'],
      image: 'manila-scheduler',
      scaling: 'replicated',
      container: workerContainer,
    },
    // Only one Pod may run at a time, because manila-share serializes changes of access rules with local file locks.
    share: {
      command: ['manila-share'],
      image: 'manila-share',
      scaling: 'exclusive',
      mountedFiles: ({ cr }) => ceph.mountedFiles(cr.spec),
      container: workerContainer,
    },
  },
  database: { sync: ['manila-manage', 'db', 'sync'], rollback: 'unsupported' },
  housekeeping: ({ days }) => [['manila-manage', 'db', 'purge', days]],
  config: { [configPath]: manilaSections },
  optionReaders: {
    [`${middlewareSections} DEFAULT/osapi_*`]: ['api'],
    'DEFAULT/scheduler_*': ['scheduler'],
    [backend]: ['share'],
  },
  files: (scope) => ({ ...ceph.files(scope), ...policy.files(scope.cr.spec) }),
  checks: {
    script: pythonProgram(import.meta.url, 'scripts/manila_checks.py'),
    smokeTest: { step: 'share', order: 2, script: pythonProgram(import.meta.url, 'scripts/verify_manila.py') },
    adminPaths: ['/v2/services', '/v2/scheduler-stats/pools'],
  },
  dashboard: {
    subject: 'share',
    module: 'manila_ui.local',
    distribution: 'manila-ui',
    policy: {
      service: 'share',
      overrides: '../conf/manila_policy.yaml',
      defaults: '../conf/default_policies/manila.yaml',
    },
    settings: {
      OPENSTACK_MANILA_FEATURES: {
        enabled_share_protocols: ['CephFS'],
        enable_replication: false,
        enable_migration: false,
      },
    },
  },
  backendSections: { [backend]: 'DEFAULT' },
  patches,
  restrictedOptions: [manilaRestrictedOptions, castellanRestrictedOptions],
  stepDescriptions: { Deployed: 'The Manila API is ready, and manila-share has connected to CephFS and RabbitMQ.' },
  steps: ({ Deployed, Bootstrapped, ...earlierSteps }, { container }) => {
    const shareTypeJob = jobResource<Spec>({
      id: 'share-type',
      mutex: databaseJobMutex,
      inputs: (scope) => {
        const database = verifyDatabaseDataID(scope);
        return typeof database === 'string' ? { database } : database;
      },
      container: (scope) => ({
        ...container(scope, 'share-type', ['python3']),
        command: [kollaVenvBinary('python3'), createShareTypeScript, configPath],
      }),
    });
    return {
      ...earlierSteps,
      BackendsReady: {
        actor: 'prepareBackends',
        description: 'The Ceph user can create subvolumes in the file system, and the default share type exists.',
        completeWhen: 'Ceph check passed',
        dependsOn: ['database'],
        resources: [ceph.check, shareTypeJob],
      },
      Deployed: { ...Deployed, resources: Deployed.resources.filter((resource) => resource !== ceph.check) },
      Bootstrapped,
    };
  },
});
