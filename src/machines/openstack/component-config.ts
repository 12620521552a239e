/**
 * Decides which components of a service receive an `extraConfig` entry (ADR 48). A component is a workload, named by the
 * suffix of its Deployment. It gets its own copy of a configuration file only if an entry is limited to it.
 */

import type { FileTemplates } from '../engine/managed-resource.ts';
import type { IniSections } from '../engine/secret-template.ts';
import { renderOsloConfig, type ExtraConfigEntry } from './oslo-config.ts';

/**
 * Lists the options that only some components read. Each key holds names, separated by spaces: `section` or
 * `section/option`, where a final `*` matches any text. The first matching key applies. Every component and every Job
 * receives an option that no key matches.
 */
export type OptionReaders = Readonly<Record<string, readonly string[]>>;

/** The sections of the WSGI middleware, which only API processes load. */
export const middlewareSections = 'cors healthcheck oslo_middleware';

/** Returns the components that receive an entry, or undefined if all components and Jobs do. */
function componentsOf(entry: ExtraConfigEntry, readers: OptionReaders): readonly string[] | undefined {
  const section = entry.section.toLowerCase();
  const option = `${section}/${entry.key}`;
  const matches = (name: string): boolean =>
    name.endsWith('*') ? option.startsWith(name.slice(0, -1)) : name === section || name === option;
  return (
    entry.components ?? Object.entries(readers).find(([names]) => names.toLowerCase().split(' ').some(matches))?.[1]
  );
}

/** Returns the entries that a component receives. Without `component`, returns those that are not limited. */
export function entriesForComponent(
  extraConfig: readonly ExtraConfigEntry[],
  readers: OptionReaders,
  component = '',
): ExtraConfigEntry[] {
  return extraConfig.filter((entry) => componentsOf(entry, readers)?.includes(component) !== false);
}

/** Returns the key of the `-config` Secret that a component mounts as `file`. */
export function componentConfigKey(
  file: string,
  extraConfig: readonly ExtraConfigEntry[],
  readers: OptionReaders,
  component = '',
): string {
  const isLimited = (entry: ExtraConfigEntry) => componentsOf(entry, readers)?.includes(component) === true;
  return extraConfig.some((entry) => entry.file === file && isLimited(entry)) ? `${component}.${file}` : file;
}

/** Renders the shared copy of an oslo.config file, and the copies of the `components` that need their own. */
export function renderComponentConfigs(
  file: string,
  extraConfig: readonly ExtraConfigEntry[],
  readers: OptionReaders,
  components: readonly string[],
  sections: IniSections,
): FileTemplates {
  const componentByKey = new Map(
    ['', ...components].map((component) => [componentConfigKey(file, extraConfig, readers, component), component]),
  );
  return Object.fromEntries(
    [...componentByKey].map(([key, component]) => [
      key,
      renderOsloConfig(file, entriesForComponent(extraConfig, readers, component), sections),
    ]),
  );
}
