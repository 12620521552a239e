/** Lists of compute hosts in the inputs of a Job. A long list is stored as a hash, which bounds the checkpoint (ADR 20). */

import * as z from 'zod';
import { unkeyedHash } from '../../../engine/digest.ts';

const hashPrefix = 'hash:';

export const joinHostList = (hosts: readonly string[]): string => [...new Set(hosts)].sort().join(',');

/** Splits comma-separated host names. */
export const splitHostList = (text = ''): string[] => text.split(',').filter((name) => name !== '');

export const isHostListHash = (input = ''): boolean => input.startsWith(hashPrefix);

/** Returns the Job input that identifies `hosts`: their names, or a hash if the names exceed `maxLength` characters. */
export function toHostListInput(hosts: readonly string[], maxLength = 512): string {
  const text = joinHostList(hosts);
  return text.length <= maxLength ? text : `${hashPrefix}${text.length}/${unkeyedHash(text)}`;
}

/** Returns true if `input` is the hash of exactly these hosts. */
export const isHashOfHosts = (input: string, hosts: readonly string[]): boolean => toHostListInput(hosts, 0) === input;

/** The name of a host in the result of a Job. */
export const hostNameField = z.string().regex(/^[-a-z0-9.]{1,253}$/);
