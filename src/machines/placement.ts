import { z } from 'zod';
import type { Files } from './engine/child.ts';
import { defineKind } from './engine/kind.ts';
import { type Scope } from './engine/scope.ts';
import { applicationCredential } from './parts/access/application-credential.ts';
import { loggedIn, secretFor } from './parts/access/credential.ts';
import { acceptedData, databaseFiles, databaseOf } from './parts/data/database.ts';
import { databaseSecrets } from './parts/data/secret.ts';
import { configFiles } from './parts/data/config.ts';
import { apiColumn, apiStatus, apiStatusOf, serviceUrl, wsgiApi } from './parts/openstack/api.ts';
import { catalogFiles, otherCatalog, type CatalogEntry } from './parts/openstack/catalog.ts';
import { apiCertificate, certificateConditions } from './parts/tls/api-certificate.ts';
import { extraConfig } from './parts/openstack/extra-config.ts';
import { authtokenSection, missingIdentity, servicePassword } from './parts/openstack/identity.ts';
import { cacheSection, commonSections, databaseSection, osloConfig } from './parts/openstack/oslo.ts';
import { catalogStep, cleanUpFor, databaseStep, schemaStep } from './parts/openstack/steps.ts';
import { ingressPolicy } from './parts/pods/network-policy.ts';
import { imageFor, type Mount } from './parts/pods/pod-spec.ts';
import { bin, configMounts } from './parts/pods/program.ts';
import { uwsgiFiles } from './parts/pods/uwsgi.ts';
import { databaseRules, serviceFields, serviceUses } from './parts/spec.ts';

const spec = z.strictObject({ ...serviceFields, extraConfig: extraConfig(['placement.conf']) });

type Spec = z.output<typeof spec>;

const user = 42482;
const port = 8778;

const image = (scope: Scope<Spec>): string => imageFor(scope, 'placement-api');

const entry: CatalogEntry<Spec> = {
  type: 'placement',
  name: 'placement',
  roles: ['service'],
  url: endpoint,
};

/** Placement: counts what is free where, and gives it out. */
export const placement = defineKind(
  {
    kind: 'Placement',
    plural: 'placements',
    about:
      'Placement deploys the OpenStack Placement service, which tracks the inventory and usage of compute resources.',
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
        about: 'The Secrets that contain the passwords and configuration files of the service exist.',
        apply: [
          ingressPolicy<Spec>(),
          ...databaseSecrets<Spec>(),
          servicePassword<Spec>(),
          secretFor(applicationCredential),
          ...apiCertificate('api'),
          configFiles<Spec>({ id: 'config', files, unless: missingIdentity }),
        ],
      },
      DBCreated: databaseStep<Spec>(),
      DBSynced: schemaStep<Spec>({
        image,
        status: () => [bin('placement-status'), '--config-file', conf],
        program: (scope) => ({
          user,
          command: [bin('placement-manage'), '--config-file', conf, 'db', 'sync'],
          mounts: mounts(scope),
        }),
      }),
      Deployed: {
        about: 'The Placement API is running and ready.',
        needs: ['database', 'cache', 'identity'],
        apply: loggedIn<Spec>(
          [applicationCredential],
          wsgiApi<Spec>({ name: 'placement', image, user, port, files, mounts, answers: { up: '/' } }),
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

const conf = '/etc/placement/placement.conf';

function endpoint(scope: Scope<Spec>): string {
  return serviceUrl(scope, 'api', port);
}

function mounts(scope: Scope<Spec>): Mount[] {
  return configMounts(scope, { [conf]: 'placement.conf' });
}

function files(scope: Scope<Spec>): Files {
  const database = databaseOf(scope);
  return {
    'placement.conf': osloConfig('placement.conf', scope.cr.spec.extraConfig, {
      DEFAULT: { use_stderr: true, state_path: '/tmp' },
      placement_database: databaseSection(database),
      cache: cacheSection(scope),
      keystone_authtoken: authtokenSection(scope, entry.name, entry.type),
      ...commonSections,
    }),
    ...uwsgiFiles(scope, { module: 'placement.wsgi.api:application', port, conf, section: 'placement_database' }),
    ...catalogFiles(scope, entry),
    ...databaseFiles(database),
  };
}
