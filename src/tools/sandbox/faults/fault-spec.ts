/** The faults of the catalog that a user of the sandbox can inject, and their syntax. */

import { badRequestError } from '../status-errors.ts';
import { baseFaults } from './catalog.ts';

/** A parsed fault specification, such as `job-fail:db-sync,times=3`. */
export interface SandboxFaultSpec {
  readonly name: FaultName;
  /** The fault's argument. Depending on the fault, it is a component, node, PVC, resource type, rate or factor. */
  readonly target: string | undefined;
  readonly times: number | undefined;
}

/** The arguments of each fault. Optional arguments are in brackets. */
const argumentsByFault = {
  'image-missing': 'COMPONENT',
  'pod-crash': 'COMPONENT',
  'pod-oom': 'COMPONENT',
  'pod-not-ready': 'COMPONENT',
  'pod-evicted': 'COMPONENT',
  'job-fail': 'COMPONENT[,times=N]',
  'job-hang': 'COMPONENT',
  'ceph-fail': 'CAUSE',
  'database-read-only': '',
  'broker-alarm': '',
  'service-errors': 'SERVICE',
  'account-disabled': 'SERVICE',
  'endpoint-deleted': 'SERVICE',
  'node-lost': 'NODE',
  'volume-lost': 'PVC',
  'quota-exceeded': '[RESOURCE]',
  'webhook-dead': '[RESOURCE]',
  slow: '[FACTOR]',
  'api-409': '[RATE]',
  'api-410': '',
  'api-429': '[RATE]',
  'api-500': '[RATE]',
  'api-timeout-before': '[RATE]',
  'api-timeout-after': '[RATE]',
  'watch-stop': '',
  'watch-drop': '',
  'watch-repeat': '',
} satisfies Partial<Record<keyof typeof baseFaults, string>>;

export type FaultName = keyof typeof argumentsByFault;

export const defaultRequestFaultRate = 0.5;

/** The help text for each fault that can be injected. */
export const faultDescriptions = Object.fromEntries(
  Object.entries(argumentsByFault).map(([name, syntax]) => {
    const { appliesTo, description } = baseFaults[name as FaultName];
    const rate = `. RATE is the fraction of such requests, and defaults to ${defaultRequestFaultRate}`;
    return [name, [syntax, appliesTo === 'request' ? description + rate : description].filter(Boolean).join(': ')];
  }),
);

/** Parses a fault specification. Throws a `BadRequest` error that describes the valid input. */
export function parseFaultSpec(text: string): SandboxFaultSpec {
  const [name = '', rest = ''] = text.split(/:(.*)/s);
  if (!Object.hasOwn(faultDescriptions, name)) {
    throw badRequestError(`Unknown fault '${name}'. Valid faults: ${Object.keys(faultDescriptions).join(', ')}`);
  }
  const [target, ...options] = rest.split(',').filter((part) => part !== '');
  const times = options.find((option) => option.startsWith('times='))?.slice('times='.length);
  if (times !== undefined && !/^\d+$/.test(times))
    throw badRequestError(`times must be a non-negative integer, but is '${times}'`);
  const targetPlaceholder = faultTargetPlaceholder(name as FaultName);
  if (targetPlaceholder !== undefined && target === undefined)
    throw badRequestError(`The fault ${name} requires a target. Use ${name}:${targetPlaceholder}`);
  if (targetPlaceholder === 'SERVICE' && !/^[a-z]{1,16}$/.test(target ?? ''))
    throw badRequestError(`SERVICE must be the name of an OpenStack service, such as nova, but is '${target}'`);
  return { name: name as FaultName, target, times: times === undefined ? undefined : Number(times) };
}

/**
 * Returns the placeholder for a fault's required argument, such as `COMPONENT` or `NODE`. Returns undefined if the
 * fault requires no argument.
 */
export function faultTargetPlaceholder(name: FaultName): string | undefined {
  return /^[A-Z]+/.exec(argumentsByFault[name])?.[0];
}
