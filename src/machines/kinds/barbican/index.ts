/** Barbican, the Key Manager service. */

import { asset } from '../../engine/asset.ts';
import { managedResourceName } from '../../engine/render-context.ts';
import { ownServiceUrl, resolvePublicUrl } from '../../openstack/api.ts';
import { describeExistingDatabase } from '../../openstack/database.ts';
import { defineOpenStackService } from '../../openstack/define-service.ts';
import { castellanRestrictedOptions } from '../../openstack/forbidden-options.ts';
import { generatedSecret } from '../../resources/secret.ts';

const port = 9311;
const loadPolicyScript = asset(import.meta.url, 'scripts/load_policy.py');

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
  api: { port, wsgi: 'barbican.api.app:get_api_wsgi_script()', healthPath: '/healthcheck', preload: loadPolicyScript },
  database: { sync: ['barbican-manage', 'db', 'upgrade'], rollback: 'unsupported' },
  secrets: [
    generatedSecret({
      id: 'kek',
      keys: { kek: { generate: 'key', bytes: 32 } },
      findDependentData: describeExistingDatabase,
      encryptsData: true,
    }),
  ],
  config: {
    '/etc/barbican/barbican.conf': (scope) => ({
      DEFAULT: { host_href: resolvePublicUrl(scope.cr.spec, ownServiceUrl(scope, 'api', port)) },
      queue: { enable: false },
      // Without an explicit key encryption key (KEK), Barbican uses a default key that is published in its source code.
      simple_crypto_plugin: { kek: [{ secret: managedResourceName(scope, 'kek'), key: 'kek', encoding: 'ini' }] },
    }),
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
});
