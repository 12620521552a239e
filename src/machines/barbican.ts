import { z } from 'zod';
import type { Files } from './engine/child.ts';
import { defineKind } from './engine/kind.ts';
import { childName, type Scope } from './engine/scope.ts';
import { applicationCredential } from './parts/access/application-credential.ts';
import { loggedIn, secretFor } from './parts/access/credential.ts';
import { acceptedData, databaseFiles, databaseMade, databaseOf } from './parts/data/database.ts';
import { databaseSecrets, generated } from './parts/data/secret.ts';
import { configFiles } from './parts/data/config.ts';
import { apiColumn, apiStatus, apiStatusOf, publicUrl, serviceUrl, wsgiApi } from './parts/openstack/api.ts';
import { catalogFiles, otherCatalog, type CatalogEntry } from './parts/openstack/catalog.ts';
import { apiCertificate, certificateConditions } from './parts/tls/api-certificate.ts';
import { extraConfig } from './parts/openstack/extra-config.ts';
import { authtokenSection, missingIdentity, servicePassword } from './parts/openstack/identity.ts';
import { commonSections, databaseSection, osloConfig } from './parts/openstack/oslo.ts';
import { catalogStep, cleanUpFor, databaseStep, schemaStep } from './parts/openstack/steps.ts';
import { ingressPolicy } from './parts/pods/network-policy.ts';
import { imageFor, type Mount } from './parts/pods/pod-spec.ts';
import { bin, configMounts } from './parts/pods/program.ts';
import { uwsgiFiles } from './parts/pods/uwsgi.ts';
import { databaseRules, serviceFields, serviceUses } from './parts/spec.ts';

const spec = z.strictObject({ ...serviceFields, extraConfig: extraConfig(['barbican.conf']) });

type Spec = z.output<typeof spec>;

const user = 42403;
const port = 9311;

const image = (scope: Scope<Spec>): string => imageFor(scope, 'barbican-api');

const entry: CatalogEntry<Spec> = {
  type: 'key-manager',
  name: 'barbican',
  roles: ['service'],
  url: endpoint,
};

/** Barbican: keeps the secrets of the cloud's users, sealed in its database. */
export const barbican = defineKind(
  {
    kind: 'Barbican',
    plural: 'barbicans',
    about:
      'Barbican deploys the OpenStack Key Manager service, which stores keys, passwords and certificates for users.',
    spec,
    status: z.object(apiStatus),
    columns: [apiColumn],
    rules: databaseRules,
  },
  {
    version: 1,
    scales: 'api',
    api: { port },
    recordOn: 'db-password',
    uses: serviceUses,
    steps: {
      SecretsReady: {
        about: 'The Secrets that contain the passwords, the key encryption key (KEK) and the configuration exist.',
        apply: [
          ingressPolicy<Spec>(),
          ...databaseSecrets<Spec>(),
          servicePassword<Spec>(),
          secretFor(applicationCredential),
          generated<Spec>({
            id: 'kek',
            keys: { kek: { make: 'key', bytes: 32 } },
            irreplaceable: databaseMade,
            seals: true,
          }),
          ...apiCertificate('api'),
          configFiles<Spec>({ id: 'config', files, unless: missingIdentity }),
        ],
      },
      DBCreated: databaseStep<Spec>(),
      DBSynced: schemaStep<Spec>({
        image,
        status: () => [bin('barbican-status'), '--config-file', conf],
        program: (scope) => ({
          user,
          command: [bin('barbican-manage'), '--config-file', conf, 'db', 'upgrade'],
          mounts: mounts(scope),
        }),
      }),
      Deployed: {
        about: 'The Barbican API is running and ready.',
        needs: ['database', 'cache', 'identity'],
        apply: loggedIn<Spec>(
          [applicationCredential],
          wsgiApi<Spec>({ name: 'barbican', image, user, port, files, mounts, answers: { up: '/healthcheck' } }),
        ),
      },
      Bootstrapped: catalogStep<Spec>(entry),
    },
    cleanUp: cleanUpFor<Spec>(),
    rebase: [acceptedData, otherCatalog],
    conditions: certificateConditions,
    status: (scope) => apiStatusOf(scope, endpoint(scope)),
  },
);

const conf = '/etc/barbican/barbican.conf';

function endpoint(scope: Scope<Spec>): string {
  return serviceUrl(scope, 'api', port);
}

function mounts(scope: Scope<Spec>): Mount[] {
  return configMounts(scope, { [conf]: 'barbican.conf' });
}

function files(scope: Scope<Spec>): Files {
  const database = databaseOf(scope);
  return {
    'barbican.conf': osloConfig('barbican.conf', scope.cr.spec.extraConfig, {
      DEFAULT: { use_stderr: true, host_href: publicUrl(scope.cr.spec, endpoint(scope)) },
      database: databaseSection(database),
      keystone_authtoken: authtokenSection(scope, entry.name, entry.type),
      queue: { enable: false },
      // Without it, Barbican takes one that everybody can read in its source.
      simple_crypto_plugin: { kek: [{ secret: childName(scope, 'kek'), key: 'kek', as: 'ini' }] },
      ...commonSections,
    }),
    ...uwsgiFiles(scope, { module: 'barbican.api.app:get_api_wsgi_script()', port, conf }),
    ...catalogFiles(scope, entry),
    ...databaseFiles(database),
  };
}
