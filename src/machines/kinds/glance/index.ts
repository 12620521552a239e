/** Glance, the Image service, with its image volume. */

import { asset } from '../../engine/asset.ts';
import { getServiceDatabase } from '../../openstack/database.ts';
import { defineOpenStackService } from '../../openstack/define-service.ts';
import { castellanRestrictedOptions } from '../../openstack/forbidden-options.ts';
import { cacheConfigSection, databaseConfigSection } from '../../openstack/oslo-config.ts';
import { desiredRelease } from '../../openstack/releases.ts';
import { kollaVenvBinary, withRelaxedPythonGc } from '../../openstack/service-container.ts';
import { storageField, storageRules } from '../../openstack/spec-fields.ts';
import { glanceRestrictedOptions } from './restricted-options.ts';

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

/** Extends the command `glance-manage … db_sync` to load the metadata definitions. Other commands stay unchanged. */
function withMetadataDefinitions(command: readonly string[]): readonly string[] {
  if (command.at(-1) !== 'db_sync') return command;
  return [kollaVenvBinary('python3'), '-c', syncDatabaseScript, ...withRelaxedPythonGc(command)];
}

/** The Glance kind. Glance is the OpenStack Image service, which stores the disk images that instances boot from. */
export const glance = defineOpenStackService({
  kind: 'Glance',
  description: 'Glance deploys the OpenStack Image service, which stores the disk images that instances boot from.',
  image: 'glance-api',
  uid: 42415,
  catalog: { type: 'image' },
  fields: { storage: storageField },
  crd: {
    rules: [
      {
        rule: '!has(self.replicas) || self.replicas <= 1',
        message: 'replicas must be 0 or 1, because only one Glance Pod can write to the image volume',
      },
      ...storageRules,
    ],
  },
  api: {
    port: 9292,
    wsgi: 'glance.wsgi.api:application',
    healthPath: '/healthcheck',
    hasLongTransfers: true,
    volume: {
      id: 'images',
      path: '/var/lib/glance',
      storage: (cr) => cr.storage,
      contentDescription: 'images',
      isEnabled: () => true,
    },
  },
  database: {
    sync: ['glance-manage', 'db_sync'],
    phases: { expand: ['glance-manage', 'db', 'expand'], contract: ['glance-manage', 'db', 'contract'] },
    statusCommand: (scope) => glanceStatusCommand(desiredRelease(scope)),
    rollback: 'supported',
    container: (_, { command }) => ({ command: withMetadataDefinitions(command) }),
  },
  config: {
    '/etc/glance/glance-api.conf': (scope) => ({
      DEFAULT: {
        enabled_backends: 'file:file',
        // Allow only direct uploads. The default import methods would let users make Glance fetch any URL from inside
        // the cluster (server-side request forgery).
        enabled_import_methods: '[glance-direct]',
      },
      glance_store: { default_backend: 'file' },
      file: { filesystem_store_datadir: '/var/lib/glance/images' },
      os_glance_tasks_store: { filesystem_store_datadir: '/var/lib/glance/tasks_work_dir' },
      os_glance_staging_store: { filesystem_store_datadir: '/var/lib/glance/staging' },
      paste_deploy: { flavor: 'keystone' },
      // Set the Python path for the subprocesses of Glance tasks. Glance cannot detect the path when it runs under
      // uWSGI.
      wsgi: { python_interpreter: kollaVenvBinary('python3') },
      database: databaseConfigSection(getServiceDatabase(scope)),
      cache: cacheConfigSection(scope),
    }),
  },
  restrictedOptions: [glanceRestrictedOptions, castellanRestrictedOptions],
  stepDescriptions: { Deployed: 'The Glance API is running and ready, and its image volume is bound.' },
  controlPlane: {
    isRequired: true,
    calls: ['key-manager'],
  },
});
