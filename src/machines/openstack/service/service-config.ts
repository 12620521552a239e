/** The configuration files of a service. */

import type { FileTemplates } from '../../engine/managed-resource.ts';
import type { RenderContext } from '../../engine/render-context.ts';
import { componentConfigKey, renderComponentConfigs } from '../config/component-config.ts';
import { loggingOptions } from '../config/logging.ts';
import { commonOsloSections } from '../config/oslo-config.ts';
import { databaseConfigSection, getServiceDatabase } from '../database/database.ts';
import type { IniSections } from '../config/secret-encodings.ts';
import { cacheClientFiles } from '../clients/cache.ts';
import { identityCatalogType, keystoneAuthtokenSection } from '../clients/identity.ts';
import { messagingConfigSections, messagingTransportUrl, type MessagingSpec } from '../clients/messaging.ts';
import { notificationsSection } from '../clients/notifications.ts';
import { notificationExchangeOf } from './service-brokers.ts';
import type { AnyServiceOptions, ServiceScope } from './service-options.ts';
import { uwsgiConfigFiles } from './uwsgi.ts';

const fileNameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);
export const mainConfigPath = ({ config }: AnyServiceOptions): string => Object.keys(config)[0] ?? '';
export const configArguments = ({ config }: AnyServiceOptions) =>
  Object.keys(config).flatMap((path) => ['--config-file', path]);

/** Returns the names of the oslo.config files, starting with the main one. */
export function configFileNames(options: AnyServiceOptions): [string, ...string[]] {
  return [fileNameOf(mainConfigPath(options)), ...Object.keys(options.config).slice(1).map(fileNameOf)];
}

/** Returns the APIs with the name suffix of their Deployment, starting with the one in the catalog. */
export function listApis({ api, internalApis = {} }: AnyServiceOptions): [string, AnyServiceOptions['api']][] {
  return [[api.workload ?? 'api', api], ...Object.entries(internalApis)];
}

/** Returns the name suffixes of the APIs and the workers. */
export function listComponents(options: AnyServiceOptions): string[] {
  return [...listApis(options).map(([id]) => id), ...Object.keys(options.workers ?? {})];
}

export const uwsgiFileName = ({ internalApis }: AnyServiceOptions, id: string): string =>
  internalApis ? `${id}-uwsgi.ini` : 'uwsgi.ini';

/** Returns the files of the `-config` Secret that the APIs and the workers mount. */
export function renderConfigFiles(scope: ServiceScope, options: AnyServiceOptions): FileTemplates {
  const { config, optionReaders = {} } = options;
  const conf = mainConfigPath(options);
  const osloFiles = Object.entries(config).flatMap(([path, render]) => {
    const sections = path === conf ? withStandardSections(scope, options, render(scope)) : render(scope);
    return Object.entries(
      renderComponentConfigs(scope, fileNameOf(path), optionReaders, listComponents(options), sections),
    );
  });
  const uwsgiFiles = listApis(options).flatMap(([id, api]) => {
    const server = {
      module: api.wsgi,
      port: api.port,
      startTime: api.needsStartTime === true,
      handlesLargeTransfers: api.hasLongTransfers === true,
      isSingleThreaded: api.isSingleThreaded === true,
    };
    return Object.entries(uwsgiConfigFiles(scope, server, uwsgiFileName(options, id)));
  });
  return {
    ...Object.fromEntries([...osloFiles, ...uwsgiFiles]),
    ...cacheClientFiles(scope),
    ...options.files?.(scope),
  };
}

/**
 * Merges the standard sections, such as the database and `[keystone_authtoken]`, with the service's own configuration.
 * If the service defines the database section itself, that section is not generated.
 */
function withStandardSections(
  scope: ServiceScope,
  options: AnyServiceOptions,
  { DEFAULT, ...own }: IniSections,
): IniSections {
  const { kind, catalog, messaging, database } = options;
  const { section = 'database' } = database;
  const transportUrl =
    messaging && messagingTransportUrl(scope as ServiceScope & RenderContext<MessagingSpec>, messaging);
  return {
    DEFAULT: { ...loggingOptions(scope), ...DEFAULT, ...(transportUrl && { transport_url: transportUrl }) },
    ...(section in own ? {} : { [section]: databaseConfigSection(getServiceDatabase(scope)) }),
    ...own,
    ...(catalog.type !== identityCatalogType && {
      keystone_authtoken: {
        ...keystoneAuthtokenSection(scope, kind.toLowerCase(), catalog.type),
        ...own['keystone_authtoken'],
      },
    }),
    ...(messaging && messagingConfigSections(scope)),
    ...commonOsloSections,
    oslo_messaging_notifications: notificationsSection(
      scope,
      notificationExchangeOf(options) ?? '',
      own['oslo_messaging_notifications'],
    ),
  };
}

/**
 * Maps the path of each oslo.config file to the key of the `-config` Secret that the workload `id` mounts there. Jobs
 * omit `id` and get the shared copy of each file.
 */
export function configKeysByPath(
  scope: ServiceScope,
  { config, optionReaders = {} }: AnyServiceOptions,
  id?: string,
): Record<string, string> {
  const keyOf = (path: string) => componentConfigKey(fileNameOf(path), scope.cr.spec.extraConfig, optionReaders, id);
  return Object.fromEntries(Object.keys(config).map((path) => [path, keyOf(path)]));
}
