import type { RenderContext } from '../../engine/render-context.ts';
import type { SecretTemplate } from '../../engine/secret-template.ts';
import { iniTemplate, type IniSections } from './secret-encodings.ts';
import { getSecretOptionValue } from './secret-options.ts';

type Section = IniSections[string];

export interface ExtraConfigEntry {
  readonly file: string;
  readonly section: string;
  readonly key: string;
  readonly value?: string | undefined;
  /** An alternative to `value` for a repeatable option. The option is written once for each value. */
  readonly values?: readonly string[] | undefined;
  /** An alternative to `value`: the Secret that has the value under the name `key`. */
  readonly secretName?: string | undefined;
  /**
   * The workloads that receive the option, such as `api`. Defaults to the workloads that the service's `optionReaders`
   * lists for the option, or else to all workloads.
   */
  readonly components?: readonly string[] | undefined;
}

/** Renders one oslo.config file from the generated sections. The `extraConfig` entries for this file override them. */
export function renderOsloConfig(
  scope: RenderContext<unknown>,
  file: string,
  extraConfig: readonly ExtraConfigEntry[],
  rendered: IniSections,
): SecretTemplate {
  const sections: Record<string, Section> = { ...rendered };
  const entries = extraConfig.filter((entry) => entry.file === file);
  for (const { section, key, value = '', values, secretName } of entries) {
    // Use `Object.hasOwn`, because a user-provided section name can match an inherited property such as `constructor`.
    const existing = Object.hasOwn(sections, section) ? sections[section] : undefined;
    const single = secretName === undefined ? value : [getSecretOptionValue(scope, { section, key, secretName })];
    sections[section] = { ...existing, [key]: values === undefined ? single : { each: values } };
  }
  // A service would log the values of all options when it starts. Any of its files could enable that.
  if (extraConfig.some(({ secretName }) => secretName !== undefined))
    sections['DEFAULT'] = { ...sections['DEFAULT'], log_options: false };
  return iniTemplate(sections);
}

/** Configuration sections that all services share. They enable proxy headers, because an API can run behind a proxy. */
export const commonOsloSections: IniSections = {
  oslo_concurrency: { lock_path: '/tmp/locks' },
  oslo_middleware: { enable_proxy_headers_parsing: true },
};
