import { tlsPort } from '../../../engine/ingress-rules.ts';
import { instanceUserStatus, instanceUserStatusFields } from '../../ceph/instance-users.ts';
import { castellanRestrictedOptions } from '../../config/forbidden-options.ts';
import { nodeUserCredential } from '../../credentials/node-user.ts';
import { defineOpenStackService } from '../../service/define-service.ts';
import { novaAudit } from './audit.ts';
import { novaBrokerAccess } from './broker-access.ts';
import { listNovaCapabilities, predictNovaCapabilities } from './capabilities.ts';
import {
  computesAvailableCondition,
  listComputeProblems,
  listUnusableComputes,
  computeStatus,
} from './compute-status.ts';
import { computeWorkloads, libvirt, nodeRollout, usesFakeDriver } from './computes.ts';
import {
  cell0DatabaseName,
  novaApiPorts,
  novaConfigPath,
  novaDatabaseNames,
  renderNovaNodeFiles,
  novaControlSections,
} from './config.ts';
import { consoleCertificate, noVncProxyPort } from './consoles.ts';
import {
  novaApi,
  novaInternalApis,
  novaWorkers,
  controlServiceEnv,
  rpcServerIds,
  frontendIds,
  isDeployed,
} from './control-services.ts';
import { southboundAddressBlocker } from './fake-chassis.ts';
import { novaHousekeepingTasks } from './housekeeping.ts';
import { libvirtSecrets } from './libvirt-secrets.ts';
import { nodeMaintenance } from './maintenance.ts';
import { withManageCommand, novaStatusCommand, novaImage, migrateSchemasCommand } from './manage.ts';
import { migrationCARollovers, migrationSecrets } from './migration-credentials.ts';
import { novaOptionReaders } from './option-readers.ts';
import { instanceRecovery } from './recovery/workflow.ts';
import { novaRestrictedOptions } from './restricted-options.ts';
import { directSnapshotsConditions } from './snapshots.ts';
import { novaFields, novaStatusFields, cellNameField, novaValidationRules } from './spec.ts';
import { novaSteps } from './steps.ts';
import { novaCeph, novaUid, sharedDisks } from './storage.ts';
import { checkPreviousUpgradeFinished, hasRunLaterRelease, novaUpgradeOrder } from './upgrade.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { getCellUuid } from './host-jobs.ts';
import { patches } from './patches.ts';
import { databaseGuard } from '../../database/first-use.ts';

/** The Nova kind. Nova is the OpenStack Compute service, which schedules instances and runs them on compute nodes. */
export const nova = defineOpenStackService({
  kind: 'Nova',
  description: 'Nova deploys the OpenStack Compute service, which schedules and runs instances on compute nodes.',
  image: 'nova-api',
  uid: novaUid,
  catalog: { type: 'compute', roles: ['admin', 'service'], path: '/v2.1' },
  fields: novaFields,
  dataGuards: [databaseGuard('cell-setup', cellNameField)],
  crd: {
    status: { ...novaStatusFields, ...instanceUserStatusFields },
    columns: [{ name: 'Compute-Nodes', jsonPath: '.status.computes' }],
    rules: novaValidationRules,
  },
  dependencies: {
    placement: { kind: 'Placement', ref: (cr) => cr.placementRef },
    images: { kind: 'Glance', ref: (cr) => cr.glanceRef },
    network: { kind: 'Neutron', ref: (cr) => cr.neutronRef },
    volumes: { kind: 'Cinder', ref: (cr) => cr.cinderRef },
  },
  allowFrom: {
    publicPorts: [novaApiPorts.api, tlsPort(novaApiPorts.api), noVncProxyPort],
    nodes: [novaApiPorts.metadata, tlsPort(novaApiPorts.metadata)],
  },
  messaging: novaBrokerAccess,
  storage: [novaCeph],
  audit: novaAudit,
  api: novaApi,
  internalApis: novaInternalApis,
  workers: novaWorkers,
  agent: { component: 'compute', workloads: computeWorkloads, credentials: [nodeUserCredential] },
  containerName: (id) => id,
  env: controlServiceEnv,
  stateDirectory: '/var/lib/nova',
  policyReaders: ['api'],
  secrets: [...consoleCertificate.secrets, ...migrationSecrets, libvirtSecrets],
  workflows: [consoleCertificate.caRollover, ...migrationCARollovers, nodeMaintenance, nodeRollout, instanceRecovery],
  config: { [novaConfigPath]: novaControlSections },
  optionReaders: novaOptionReaders,
  // Fake compute hosts mount the node files from the `-config` Secret.
  files: renderNovaNodeFiles,
  nodeFiles: renderNovaNodeFiles,
  configBlocker: (scope) => (usesFakeDriver(scope) ? southboundAddressBlocker(scope) : undefined),
  checks: {
    script: pythonProgram(import.meta.url, 'scripts/nova_checks.py'),
    adminPaths: ['/v2.1/os-services', '/v2.1/servers'],
  },
  patches,
  restrictedOptions: [novaRestrictedOptions, castellanRestrictedOptions],
  database: {
    baseNames: novaDatabaseNames,
    sync: (scope, container) =>
      withManageCommand(scope, container, migrateSchemasCommand, { CELL0_DATABASE: cell0DatabaseName(scope) }),
    statusCommand: novaStatusCommand,
    rollback: 'until-first-pod',
    upgradeBlocker: checkPreviousUpgradeFinished,
    hasRunLaterRelease,
  },
  housekeeping: novaHousekeepingTasks,
  upgrade: () =>
    novaUpgradeOrder(
      {
        rpcServers: rpcServerIds,
        frontends: frontendIds,
        computes: [sharedDisks.check, libvirt, ...computeWorkloads].map(({ id }) => id),
      },
      novaImage,
      isDeployed,
    ),
  stepDescriptions: { Deployed: 'The Nova APIs, the scheduler and the conductor are running and ready.' },
  steps: novaSteps,
  capabilities: (scope) => listNovaCapabilities(scope, listUnusableComputes(scope)),
  predictCapabilities: (scope) => predictNovaCapabilities(scope, scope.name, scope.cr.spec),
  problems: listComputeProblems,
  conditions: (scope) => [computesAvailableCondition(scope), ...directSnapshotsConditions(scope)],
  status: (scope) => ({
    ...computeStatus(scope),
    ...instanceUserStatus(scope),
    ...(getCellUuid(scope) !== '' && { cellUUID: getCellUuid(scope) }),
  }),
  controlPlane: {
    isRequired: true,
    // The catalog types of the services that Nova calls. Neutron and Cinder are omitted, because Nova uses fixed
    // URLs for them instead of the catalog.
    calls: ['placement', 'image', 'key-manager'],
  },
});
