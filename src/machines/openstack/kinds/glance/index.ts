/** Glance, the Image service, which stores images on a volume, in Ceph or in S3. */

import { getServiceDatabase, databaseConfigSection } from '../../database/database.ts';
import { defineOpenStackService } from '../../service/define-service.ts';
import { castellanRestrictedOptions } from '../../config/forbidden-options.ts';
import { barbicanClientSection } from '../../clients/key-manager.ts';
import { desiredRelease } from '../../upgrade/releases.ts';
import { kollaVenvBinary } from '../../pods/service-container.ts';
import { glanceRestrictedOptions } from './restricted-options.ts';
import { importEnv, importSections, isStagedPerPod } from './image-import.ts';
import { glanceS3, s3ApiEnv, s3Policy } from './s3.ts';
import { glanceFields, glanceRules, glanceUid, usesFileStore } from './spec.ts';
import {
  glanceAudit,
  glanceCeph,
  glanceConfigPath,
  imageVolumePath,
  storeMountedFiles,
  storeSections,
} from './stores.ts';
import { glanceEgressPolicy } from './egress.ts';
import { cacheConfigSection } from '../../clients/cache.ts';
import { pythonProgram } from '../../../engine/asset.ts';
import { patches } from './patches.ts';
import { protectShareableStorage } from '../../config/spec-fields.ts';

const port = 9292;

const glanceStatusScript = pythonProgram(import.meta.url, 'scripts/glance_status.py');

/**
 * Returns the command that runs `glance-status`.
 *
 * In Glance 33.0.0 (2026.2), `glance-status` always exits with code 255, because it reads the unregistered option
 * `enabled_backends`. The workaround first imports the module that registers the option.
 */
function glanceStatusCommand(release: string): readonly string[] {
  if (release !== '2026.2') return [kollaVenvBinary('glance-status')];
  return [kollaVenvBinary('python3'), glanceStatusScript];
}

const syncDatabaseScript = pythonProgram(import.meta.url, 'scripts/sync_database.py');

/**
 * Wraps `glance-manage … db_sync` in a script that also loads Glance's metadata definitions (metadefs). Returns any
 * other command as it is.
 */
function withMetadataDefinitions(command: readonly string[]): readonly string[] {
  if (command.at(-1) !== 'db_sync') return command;
  return [kollaVenvBinary('python3'), syncDatabaseScript, ...command];
}

/** The Glance kind. Glance is the OpenStack Image service, which stores the disk images that instances boot from. */
export const glance = defineOpenStackService({
  kind: 'Glance',
  description: 'Glance deploys the OpenStack Image service, which stores the disk images that instances boot from.',
  image: 'glance-api',
  uid: glanceUid,
  catalog: { type: 'image' },
  fields: glanceFields,
  crd: { rules: glanceRules },
  dataGuards: [{ writers: ['api'], fields: protectShareableStorage('storage') }],
  storage: [glanceCeph, glanceS3],
  audit: glanceAudit,
  files: (scope) => ({ ...glanceCeph.files(scope), ...glanceS3.files(scope), ...s3Policy.files(scope.cr.spec) }),
  api: {
    port,
    wsgi: 'glance.wsgi.api:application',
    healthPath: '/healthcheck',
    hasLongTransfers: true,
    preload: (spec) => [
      patches['access-rules'],
      ...(spec.httpProxy ? [patches['glance-http-proxy']] : []),
      ...((spec.rbd ?? spec.s3) ? [patches['glance-foreign-images']] : []),
      ...(isStagedPerPod(spec) ? [patches['glance-stage-proxy']] : []),
    ],
    mountedFiles: (scope) => ({ ...storeMountedFiles(scope), ...s3Policy.mountedFiles(scope.cr.spec) }),
    container: (scope, defaults) => {
      const env = { ...defaults.env, ...s3ApiEnv(scope), ...importEnv(scope, port) };
      return Object.keys(env).length === 0 ? {} : { env };
    },
    volume: {
      id: 'images',
      path: imageVolumePath,
      storage: (cr) => cr.storage,
      contentDescription: 'images',
      isEnabled: usesFileStore,
    },
  },
  database: {
    sync: ['glance-manage', 'db_sync'],
    phases: { expand: ['glance-manage', 'db', 'expand'], contract: ['glance-manage', 'db', 'contract'] },
    statusCommand: (scope) => glanceStatusCommand(desiredRelease(scope)),
    rollback: 'supported',
    container: (_, { command }) => ({ command: withMetadataDefinitions(command) }),
  },
  // The table `images` is not purged, because its rows prevent the reuse of an image ID for other data (OSSN-0075).
  housekeeping: ({ days }) => [['glance-manage', 'db', 'purge', '--age_in_days', days, '--max_rows', '-1']],
  config: {
    [glanceConfigPath]: (scope) => ({
      ...storeSections(scope),
      ...importSections(scope.cr.spec),
      barbican: barbicanClientSection(scope),
      paste_deploy: { flavor: 'keystone' },
      // Set the Python path for the subprocesses of Glance tasks. Glance cannot detect the path when it runs under
      // uWSGI.
      wsgi: { python_interpreter: kollaVenvBinary('python3') },
      database: databaseConfigSection(getServiceDatabase(scope)),
      cache: cacheConfigSection(scope),
    }),
  },
  checks: { script: pythonProgram(import.meta.url, 'scripts/glance_checks.py') },
  backendSections: { file: 'glance_store', rbd: 'glance_store' },
  patches,
  restrictedOptions: [glanceRestrictedOptions, castellanRestrictedOptions],
  steps: ({ SecretsReady, ...steps }) => ({
    SecretsReady: {
      ...SecretsReady,
      resources: [glanceEgressPolicy(steps.Deployed.resources), ...SecretsReady.resources],
    },
    ...steps,
  }),
  stepDescriptions: { Deployed: 'The Glance API is running and ready, and its image store is usable.' },
  controlPlane: {
    isRequired: true,
    calls: ['key-manager'],
  },
});
