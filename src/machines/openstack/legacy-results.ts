/**
 * Converts the results of version 0.3.0, whose programs reported texts and exit codes. Checkpoints keep such a text until
 * its Job runs again, and the Pods of that version outlive an upgrade of the operator.
 */

import type { ResultConverter } from '../engine/termination.ts';
import type { ResultMessage } from '../../kube/result-message.ts';

const split = (text = '', separator = ',') => (text === 'none' ? [] : text.split(separator).filter(Boolean));
const toRecord = (text?: string) => Object.fromEntries(split(text).map((entry) => entry.split('=')));
const toHosts = (text: string) => (/^(none|[^=]+=.+)$/.test(text) ? { hosts: toRecord(text) } : undefined);

/** Converts the text of a successful container, by the component of its Pod. The result's schema validates the fields. */
const paramsByComponent: Readonly<Record<string, (text: string) => object | undefined>> = {
  'cell-setup': (uuid) => ({ uuid }),
  'deregister-hosts': toHosts,
  'availability-zones': toHosts,
  'ovn-sync': (text) => (text === 'incomplete' ? { isIncomplete: true } : undefined),
  'node-maintenance': (text) => ({
    hosts: split(text).map((entry) => {
      const [[host, remaining, total] = [], ...causes] = split(entry, ':').map((field) => field.split(/[=/]/));
      const blocked = causes.map(([instance, cause]) => ({ instance, cause }));
      return { host, remaining: Number(remaining), total: Number(total), blocked };
    }),
  }),
};

/** Converts the other fields of a text, by its first word. */
const paramsByWord: Readonly<Record<string, (fields: string[]) => object>> = {
  'only-credential': () => ({ isOnlyCredential: true }),
  'migration-address': ([address]) => ({ address }),
  skipped: (skipped) => ({ skipped }),
  verified: ([size, releases, missingKeys]) => ({
    sizeBytes: Number(size),
    releases: toRecord(releases),
    missingKeys: split(missingKeys),
  }),
  backup: (fields) => {
    const [text = '', sizes = '0,0'] = fields.join(' ').split(' bytes=');
    const [id, releases, keys, createdAt, writer, missingKeys] = text.split(' ');
    const [dumpBytes, dataBytes] = split(sizes).map(Number);
    const lists = { releases: toRecord(releases), missingKeys: split(missingKeys) };
    return { id, keys, createdAt, writer, dumpBytes, dataBytes, ...lists };
  },
  audit: ([counts, volumes]) => ({
    differences: split(counts).map((entry) => {
      const [difference, type, count] = entry.split(/:|!?=/);
      return { difference, type, count: Number(count), dangerous: entry.includes('!') };
    }),
    volumes: volumes === 'volumes=unknown' ? 'unknown' : split(volumes?.replace('volumes=', '')),
  }),
  unknown: ([total, ...items]) => ({
    total: Number(total),
    unknown: items.map((item) => {
      const [index, section, key] = item.split(/[=/]/);
      return { index: Number(index), ...(key !== undefined && { closest: { section, key } }) };
    }),
  }),
};

function convertSuccess(component: string, text: string): ResultMessage | undefined {
  const [word = '', ...fields] = text.split(' ');
  if (word === 'link-fault') {
    const [name, network, ...mtus] = fields;
    const [mtu, requiredMtu] = mtus.map(Number);
    return { outcome: 'failed', code: 'linkFault', params: { interface: name, network, mtu, requiredMtu } };
  }
  const params =
    new Map(Object.entries(paramsByWord)).get(word)?.(fields) ??
    new Map(Object.entries(paramsByComponent)).get(component)?.(text);
  return params && { outcome: 'passed', params };
}

/** The exit code, the start of the text, and the result that both stand for. */
const problems = [
  [65, "option '", 'rejected', 'badOption'],
  [65, "rule '", 'rejected', 'badRule'],
  [65, 'does not match the runtime patch ', 'rejected', 'badImage'],
  [65, 'spec.', 'rejected', 'badEntry'],
  [75, 'spec.', 'failed', 'badEntry'],
] as const;

/** The codes for the tens digit of an exit code, starting with 1. The last digit is an index. */
const codesByTens: readonly (readonly [RegExp, string])[] = [
  [
    /^ceph-(check|claim)$/,
    'unreachable unresolvable keyRejected wrongCluster notFound noPermission poolFull failing - keyTypeUnsupported',
  ],
  [/^s3-(check|claim)$/, 'unreachable untrusted keyRejected keyUnusable noBucket wrongRegion noPermission failing'],
  [/^(ldap|oidc|object-store)-check$/, 'unreachable rejected misconfigured mappingFailed degraded'],
  [/^check$/, '- forbiddenSetting'],
];
/** The codes of the check of an external database server, for the exit codes from 10. */
const databaseCodes = ['unreachable', 'untrusted', 'loginRejected', 'tooOld', 'noPermission'];

function convertFailure(component: string, exitCode: number, message: string): ResultMessage | undefined {
  const problem = problems.find(([code, start]) => code === exitCode && message.startsWith(start));
  if (problem !== undefined) return { outcome: problem[2], code: problem[3], message };
  if (exitCode === 90) {
    const [cause = message, owner] =
      /The [\w .-]{1,300} belongs to the installation ([0-9a-f-]{36})/.exec(message) ?? [];
    return { outcome: 'failed', code: 'storeInUse', params: { owner }, message: cause };
  }
  const codes = codesByTens.find(([pattern]) => pattern.test(component))?.[1].split(' ');
  if (codes === undefined) return exitCode === 78 ? { outcome: 'rejected', code: 'badNetwork', message } : undefined;
  const code = (component === 'check' && databaseCodes[exitCode - 10]) || codes[Math.floor(exitCode / 10) - 1];
  if (code === undefined || code === '-') return undefined;
  return { outcome: 'failed', code, params: { index: exitCode % 10 }, message };
}

export const convertLegacyResult: ResultConverter = (component, exitCode, text) => {
  if (exitCode !== 0) return convertFailure(component, exitCode, text);
  return text === '' ? undefined : convertSuccess(component, text);
};
