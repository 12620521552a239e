/** Glance, the Image service, which stores images on a volume or in Ceph. */

import { asset } from '../../engine/asset.ts';
import { getServiceDatabase } from '../../openstack/database/database.ts';
import { defineOpenStackService } from '../../openstack/service/define-service.ts';
import { castellanRestrictedOptions } from '../../openstack/config/forbidden-options.ts';
import { barbicanClientSection } from '../../openstack/service/key-manager.ts';
import { cacheConfigSection, databaseConfigSection } from '../../openstack/config/oslo-config.ts';
import { desiredRelease } from '../../openstack/upgrade/releases.ts';
import { kollaVenvBinary, relaxedGcScript } from '../../openstack/service/service-container.ts';
import { glanceRestrictedOptions } from './restricted-options.ts';
import {
  glanceAudit,
  glanceCeph,
  glanceConfigPath,
  glanceUid,
  imageVolumePath,
  storeFields,
  storeRules,
  storeSections,
  usesFileStore,
} from './stores.ts';

const glanceStatusScript = asset(import.meta.url, 'scripts/glance_status.py');

/**
 * Returns the command that runs `glance-status`.
 *
 * In Glance 33.0.0 (2026.2), `glance-status` always exits with code 255, because it reads the unregistered option
 * `enabled_backends`. The workaround first imports the module that registers the option.
 */
function glanceStatusCommand(release: string): readonly string[] {
  if (release !== '2026.2') return [kollaVenvBinary('glance-status')];
  return [kollaVenvBinary('python3'), '-c', glanceStatusScript];
}

const syncDatabaseScript = asset(import.meta.url, 'scripts/sync_database.py');

/**
 * Wraps `glance-manage … db_sync` in a script that also loads Glance's metadata definitions (metadefs). Returns any
 * other command as it is.
 */
function withMetadataDefinitions(command: readonly string[]): readonly string[] {
  if (command.at(-1) !== 'db_sync') return command;
  return [kollaVenvBinary('python3'), '-c', relaxedGcScript + syncDatabaseScript, ...command];
}

/** The Glance kind. Glance is the OpenStack Image service, which stores the disk images that instances boot from. */
export const glance = defineOpenStackService({
  kind: 'Glance',
  description: 'Glance deploys the OpenStack Image service, which stores the disk images that instances boot from.',
  image: 'glance-api',
  uid: glanceUid,
  catalog: { type: 'image' },
  fields: storeFields,
  crd: { rules: storeRules },
  ceph: glanceCeph,
  audit: glanceAudit,
  files: glanceCeph.files,
  api: {
    port: 9292,
    wsgi: 'glance.wsgi.api:application',
    healthPath: '/healthcheck',
    hasLongTransfers: true,
    mountedFiles: ({ cr }) => glanceCeph.mountedFiles(cr.spec),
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
      ...storeSections(scope.cr.spec),
      barbican: barbicanClientSection(scope),
      paste_deploy: { flavor: 'keystone' },
      // Set the Python path for the subprocesses of Glance tasks. Glance cannot detect the path when it runs under
      // uWSGI.
      wsgi: { python_interpreter: kollaVenvBinary('python3') },
      database: databaseConfigSection(getServiceDatabase(scope)),
      cache: cacheConfigSection(scope),
    }),
  },
  restrictedOptions: [glanceRestrictedOptions, castellanRestrictedOptions],
  stepDescriptions: { Deployed: 'The Glance API is running and ready, and its image store is usable.' },
  controlPlane: {
    isRequired: true,
    calls: ['key-manager'],
  },
});
