/** Barbican, the Key Manager service. */

import { ownServiceUrl, resolvePublicUrl } from '../../clients/api.ts';
import { defineOpenStackService } from '../../service/define-service.ts';
import { castellanRestrictedOptions } from '../../config/forbidden-options.ts';
import { kek, kekOption, projectKeysScript } from './kek.ts';
import { pythonProgram } from '../../../engine/asset.ts';

const port = 9311;
const loadPolicyScript = pythonProgram(import.meta.url, 'scripts/load_barbican_policy.py');

/**
 * The Barbican kind. Barbican is the OpenStack Key Manager service, which stores users' secrets encrypted in its
 * database.
 */
export const barbican = defineOpenStackService({
  kind: 'Barbican',
  description:
    'Barbican deploys the OpenStack Key Manager service, which stores keys, passwords and certificates for users.',
  image: 'barbican-api',
  uid: 42403,
  catalog: { type: 'key-manager' },
  notificationExchange: false,
  api: {
    port,
    wsgi: 'barbican.api.app:get_api_wsgi_script()',
    healthPath: '/healthcheck',
    preload: [loadPolicyScript],
    dataCheck: projectKeysScript,
  },
  database: { sync: ['barbican-manage', 'db', 'upgrade'], rollback: 'unsupported' },
  controlPlane: { readsPublicUrl: true },
  secrets: [kek.secret],
  config: {
    '/etc/barbican/barbican.conf': (scope) => ({
      DEFAULT: { host_href: resolvePublicUrl(scope.cr.spec, ownServiceUrl(scope, 'api', port)) },
      // Up to 2026.1, Barbican defaults to its legacy policy, which rejects the role `member` (ADR 23).
      oslo_policy: { enforce_new_defaults: true },
      queue: { enable: false },
      // Without an explicit key encryption key (KEK), Barbican uses a default key that is published in its source code.
      simple_crypto_plugin: { kek: kekOption(scope) },
    }),
  },
  encryptedValues: {
    [kek.secret.id]: 'SELECT plugin_meta FROM kek_data WHERE plugin_meta IS NOT NULL AND NOT deleted',
  },
  checks: {
    script: pythonProgram(import.meta.url, 'scripts/barbican_checks.py'),
    smokeTest: { step: 'secret', order: 5, script: pythonProgram(import.meta.url, 'scripts/verify_barbican.py') },
  },
  restrictedOptions: [
    {
      credential: 'kek login nss_password',
      destination: 'dogtag_plugin/dogtag_host kmip_plugin/host',
      access: 'admin_role allow_anonymous_access',
      code: 'library_path sql_pool_class crypto/namespace secretstore/namespace',
      wiring: 'enabled_crypto_plugins enabled_secretstore_plugins host_href',
    },
    castellanRestrictedOptions,
  ],
  stepDescriptions: {
    SecretsReady: 'The Secrets that contain the passwords, the key encryption key (KEK) and the configuration exist.',
  },
  steps: (standard, { container }) => ({
    ...standard,
    ...kek.withRotation(standard, container),
  }),
});
