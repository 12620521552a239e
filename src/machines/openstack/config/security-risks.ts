/** Finds the settings in a spec that weaken security. A plan lists those that a change adds. */

import { isObject } from '../../../kube/difference.ts';
import type { KubeObject } from '../../../kube/object.ts';
import { describeInsecureOption } from './insecure-options.ts';

/**
 * The observation of a connection that keeps sending passwords in clear text, until the manifest chooses between that
 * and TLS. No other work waits for the choice.
 */
export const passwordsUnencrypted = {
  health: 'blocked',
  reason: 'PasswordsUnencrypted',
  completed: true,
  stalled: true,
  isTolerated: true,
} as const;

/** A value and its field path, in which each list item has the path of its list followed by `[]`. */
type Field = readonly [path: string, value: unknown];

/** Each rule has a pattern of field paths, and returns the effect of an insecure value. */
const rules: readonly (readonly [RegExp, (value: unknown) => string | false | undefined])[] = [
  [/\.(tls|tls\.enabled|backendTLS)$/, (value) => value === false && 'disables TLS'],
  [/\.tls\.mode$/, (value) => value !== 'Required' && 'accepts connections without TLS'],
  [/\.public\.scheme$/, (value) => value === 'http' && 'exposes the APIs without TLS'],
  [/\.allowUnencrypted$/, (value) => value === true && 'sends passwords to the directory unencrypted'],
  [/\.nodeCIDRs\[]$/, (value) => String(value).endsWith('/0') && 'opens the ports for nodes to all sources'],
  [/\.policyOverrides\./, (value) => ['', '@'].includes(String(value).trim()) && 'allows the request for every user'],
  [/\.disabledPatches\[]$/, (value) => `disables the patch ${value}`],
  [/\.webDownloadHosts\[]$/, (value) => `lets users make Glance download from ${value}`],
  [/\.allowUnauthenticated$/, (value) => value === true && 'accepts a backup that may be forged'],
  [
    /\.extraConfig\[]$/,
    (entry) =>
      isObject(entry) &&
      describeInsecureOption({
        section: String(entry['section']),
        key: String(entry['key']),
        value: String(entry['value'] ?? ''),
        secretName: entry['secretName']?.toString(),
      }),
  ],
];

/** The fields whose absence is a risk. Only a change that removes one adds that risk. */
const protections: Readonly<Record<string, string>> = {
  'spec.networkPolicy': 'the ports for nodes are open to all sources',
  'spec.tls': 'the API serves plain HTTP',
};

function listFields(path: string, value: unknown): Field[] {
  if (Array.isArray(value)) return value.flatMap((item) => listFields(`${path}[]`, item));
  const entries = isObject(value) ? Object.entries(value) : [];
  return [[path, value], ...entries.flatMap(([key, field]) => listFields(`${path}.${key}`, field))];
}

/** Returns one sentence without a final period for each insecure setting of a custom resource. */
export function listSecurityRisks(cr: KubeObject): string[] {
  const fields = listFields('spec', cr['spec']);
  const valueAt = (name: string) => fields.find(([path]) => path === name)?.[1];
  return [
    ...fields.flatMap(([path, value]) =>
      rules.flatMap(([pattern, describe]) => {
        const effect = pattern.test(path) && describe(value);
        return effect ? `${path} ${effect}` : [];
      }),
    ),
    ...Object.entries(protections).flatMap(([path, effect]) => (valueAt(path) ? [] : `Without ${path}, ${effect}`)),
  ];
}
