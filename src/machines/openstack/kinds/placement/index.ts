import { monitorAccountName } from '../../monitor/result.ts';
import { defineOpenStackService } from '../../service/define-service.ts';
import { definePolicyDefaults } from '../../service/policy.ts';
import { cacheConfigSection } from '../../clients/cache.ts';
import { placementApiPort } from './client.ts';
import { pythonProgram } from '../../../engine/asset.ts';

/** Traits are the only rows whose creation and deletion affect no instance. Placement keeps a trait that is in use. */
const monitorRule = `rule:admin_or_service_api or role:${monitorAccountName}`;
const policy = definePolicyDefaults('placement', () => true, {
  'placement:traits:update': monitorRule,
  'placement:traits:delete': monitorRule,
});

/** The Placement kind. Placement is the OpenStack service that tracks resource provider inventories and allocations. */
export const placement = defineOpenStackService({
  kind: 'Placement',
  description:
    'Placement deploys the OpenStack Placement service, which tracks the inventory and usage of compute resources.',
  image: 'placement-api',
  uid: 42482,
  catalog: { type: 'placement' },
  notificationExchange: false,
  api: {
    port: placementApiPort,
    wsgi: 'placement.wsgi.api:application',
    healthPath: '/',
    mountedFiles: ({ cr }) => policy.mountedFiles(cr.spec),
  },
  files: ({ cr }) => policy.files(cr.spec),
  database: { section: 'placement_database', sync: ['placement-manage', 'db', 'sync'], rollback: 'supported' },
  config: {
    '/etc/placement/placement.conf': (scope) => ({ DEFAULT: { state_path: '/tmp' }, cache: cacheConfigSection(scope) }),
  },
  checks: {
    script: pythonProgram(import.meta.url, './scripts/placement_checks.py'),
    adminPaths: ['/resource_providers', '/resource_providers/*/inventories', '/resource_providers/*/usages'],
  },
  restrictedOptions: [{ access: 'auth_strategy', code: 'pybasedir', wiring: 'tempdir state_path' }],
  controlPlane: { isRequired: true },
});
