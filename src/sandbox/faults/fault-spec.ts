import { badRequestError } from '../status-errors.ts';

/** A parsed fault specification, such as `job-fail:db-sync,times=3`. */
export interface SandboxFaultSpec {
  readonly name: FaultName;
  /** The fault's argument. Depending on the fault, it is a component, node, PVC, resource type, rate or factor. */
  readonly target: string | undefined;
  readonly times: number | undefined;
}

export type FaultName = keyof typeof faultDefinitions;

interface FaultDefinition {
  /** The type of the fault's required argument. Undefined if the fault requires no argument. */
  readonly target?: 'COMPONENT' | 'NODE' | 'PVC' | 'CAUSE' | 'SERVICE';
  /** The syntax of the optional arguments, for the help text. */
  readonly options?: string;
  readonly description: string;
}

/** Maps each simulated Ceph failure to the exit code with which `check_ceph.py` reports it for the first pool. */
export const cephExitCodes: Readonly<Record<string, number>> = {
  unreachable: 10,
  'wrong-key': 30,
  'wrong-fsid': 40,
  'no-pool': 50,
  'no-permission': 60,
  'pool-full': 70,
  'osds-down': 80,
};

/** The faults inside OpenStack. All Pods stay ready, so only the monitor of a control plane detects them. */
const cloudFaultDefinitions = {
  'database-read-only': { description: 'The database rejects writes. Only the monitor detects this' },
  'broker-alarm': { description: 'A RabbitMQ memory alarm blocks all publishers. Only the monitor detects this' },
  'service-errors': {
    target: 'SERVICE',
    description: 'The API of a service, such as nova, returns HTTP 500 although its Pods are ready',
  },
  'account-disabled': { target: 'SERVICE', description: 'The Keystone user of a service, such as nova, is disabled' },
  'endpoint-deleted': {
    target: 'SERVICE',
    description: 'The public endpoint of a service, such as glance, is missing until its registration Job runs again',
  },
} satisfies Record<string, FaultDefinition>;

export type CloudFaultName = keyof typeof cloudFaultDefinitions;

export function isCloudFault(name: FaultName): name is CloudFaultName {
  return name in cloudFaultDefinitions;
}

const faultDefinitions = {
  'image-missing': { target: 'COMPONENT', description: 'Image pulls fail for the component' },
  'pod-crash': { target: 'COMPONENT', description: 'The component’s containers crash shortly after each start' },
  'pod-oom': { target: 'COMPONENT', description: 'The component’s containers are OOM-killed shortly after each start' },
  'pod-not-ready': { target: 'COMPONENT', description: 'The component’s Pods run but never become ready' },
  'pod-evicted': {
    target: 'COMPONENT',
    description: 'Nodes under memory pressure evict the component’s Pods and accept no new Pods',
  },
  'job-fail': {
    target: 'COMPONENT',
    options: '[,times=N]',
    description: 'The component’s Job fails on every attempt, or for its first N Pods',
  },
  'job-hang': { target: 'COMPONENT', description: 'The component’s Job never completes' },
  'ceph-fail': {
    target: 'CAUSE',
    description: `The Ceph checks of all services fail. The causes are ${Object.keys(cephExitCodes).join(', ')}`,
  },
  ...cloudFaultDefinitions,
  'node-lost': {
    target: 'NODE',
    description: 'The node becomes unreachable. Its Pods become not ready and are evicted after 30 seconds',
  },
  'volume-lost': {
    target: 'PVC',
    description: 'The PersistentVolumeClaim is in the phase Lost until you remove the fault or the PVC is recreated',
  },
  'quota-exceeded': {
    options: '[RESOURCE]',
    description: 'An exhausted quota rejects new objects of a resource type, such as secrets. Defaults to pods',
  },
  'webhook-dead': {
    options: '[RESOURCE]',
    description: 'An unreachable admission webhook blocks new objects of a resource type. Defaults to pods',
  },
  slow: { options: '[FACTOR]', description: 'Operations on the nodes take FACTOR times as long. Defaults to 10' },
  'api-409': {
    options: '[RATE]',
    description: 'This fraction of the operator’s writes fails with 409 Conflict. Defaults to 0.5',
  },
  'api-410': { description: 'Resource versions for watches and paginated lists expire every 2 seconds (410 Gone)' },
  'api-429': {
    options: '[RATE]',
    description: 'This fraction of the operator’s requests fails with 429 Too Many Requests. Defaults to 0.5',
  },
  'api-500': {
    options: '[RATE]',
    description: 'This fraction of the operator’s requests fails with 500 Internal Server Error. Defaults to 0.5',
  },
  'api-timeout-before': {
    options: '[RATE]',
    description: 'This fraction of the operator’s requests times out without taking effect. Defaults to 0.5',
  },
  'api-timeout-after': {
    options: '[RATE]',
    description: 'This fraction of the operator’s requests takes effect but gets no response. Defaults to 0.5',
  },
  'watch-stop': { description: 'The operator’s watches stay open but deliver no events' },
  'watch-drop': { description: 'The operator’s watches are disconnected every 2 seconds' },
  'watch-repeat': { description: 'The operator’s watches deliver every event twice' },
} satisfies Record<string, FaultDefinition>;

/** The help text for each fault that can be injected. */
export const faultDescriptions = Object.fromEntries(
  Object.entries<FaultDefinition>(faultDefinitions).map(([name, { target = '', options = '', description }]) => [
    name,
    [target + options, description].filter(Boolean).join(': '),
  ]),
);

/** Parses a fault specification. Throws a `BadRequest` error that describes the valid input. */
export function parseFaultSpec(text: string): SandboxFaultSpec {
  const [name = '', rest = ''] = text.split(/:(.*)/s);
  if (!(name in faultDescriptions)) {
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
export function faultTargetPlaceholder(name: FaultName): FaultDefinition['target'] {
  const definition: FaultDefinition = faultDefinitions[name];
  return definition.target;
}
