import type { RenderContext } from '../../engine/scope.ts';
import { iniTemplate, type IniSections, type SecretTemplate } from '../../engine/text.ts';
import { databaseConnectionUrl, type ServiceDatabase } from '../data/database.ts';
import { tokenValidationTimeouts } from '../time-outs.ts';

type Section = IniSections[string];

export interface ExtraConfigEntry {
  readonly file: string;
  readonly section: string;
  readonly key: string;
  readonly value?: string | undefined;
  /** Instead of `value`: the option stands there once for each. */
  readonly values?: readonly string[] | undefined;
}

/** One configuration file: what we render, and over it what the user set for this file. */
export function renderOsloConfig(
  file: string,
  extraConfig: readonly ExtraConfigEntry[],
  rendered: IniSections,
): SecretTemplate {
  const sections: Record<string, Section> = { ...rendered };
  for (const { file: entryFile, section, key, value = '', values } of extraConfig) {
    if (entryFile !== file) continue;
    // A section may be called like something that every object inherits.
    const existing = Object.hasOwn(sections, section) ? sections[section] : undefined;
    sections[section] = { ...existing, [key]: values === undefined ? value : { each: values } };
  }
  return iniTemplate(sections);
}

/** `[database]`: connections are given up before MariaDB or a proxy does, and asked for again for ever. */
export function databaseConfigSection(database: ServiceDatabase, name?: string): Section {
  return {
    connection: databaseConnectionUrl(database, name),
    connection_recycle_time: 600,
    max_pool_size: 5,
    max_retries: -1,
    ...database.timeouts,
  };
}

/** `[cache]`, in the Memcached that the resource uses as `cache`. */
export function cacheConfigSection<Spec>(scope: RenderContext<Spec>): Section {
  return {
    enabled: true,
    backend: 'oslo_cache.memcache_pool',
    memcache_servers: memcachedAddress(scope),
    ...tokenValidationTimeouts(scope).cache,
  };
}

export function memcachedAddress<Spec>(scope: RenderContext<Spec>): string {
  return `${scope.dependency('cache').name}.${scope.namespace}.svc:11211`;
}

/** What every API has: it may stand behind a proxy, and nobody collects its notifications. */
export const commonOsloSections: IniSections = {
  oslo_concurrency: { lock_path: '/tmp/locks' },
  oslo_middleware: { enable_proxy_headers_parsing: true },
  oslo_messaging_notifications: { driver: 'noop' },
};
