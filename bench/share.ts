import { readFileSync } from 'node:fs';

/**
 * The operator's own share of bringing up the control plane `cloud`, from the audit log: along the longest chain of
 * waits, the time between the write that it waited for and the write by which it went on.
 */
export interface OperatorLatency {
  readonly seconds: number;
  /** From what it saw to what it did, with the milliseconds between, in order. */
  readonly steps: readonly { readonly trigger: string; readonly reaction: string; readonly ms: number }[];
}

/** A Job's Pod tells first that it has ended. */
const jobCompletionPattern = (job: string): RegExp => new RegExp(`^(jobs ${job}|pods ${job}-[a-z0-9]+)$`);

/** What the operator does, and what of others it does that for. Resource and name, without the prefix of the cloud. */
const criticalPath: readonly (readonly [reaction: string, trigger: RegExp])[] = [
  ['keystones keystone', /^(statefulsets|deployments) (mariadb|rabbitmq|memcached|ovn-.*)$/],
  ['jobs keystone-db-create', /^keystones keystone$/],
  ['jobs keystone-db-sync', jobCompletionPattern('keystone-db-create')],
  ['deployments keystone-api', jobCompletionPattern('keystone-db-sync')],
  ['jobs keystone-bootstrap', jobCompletionPattern('keystone-db-sync')],
  ['novas nova', /^(deployments keystone-api|jobs keystone-bootstrap|pods keystone-bootstrap-[a-z0-9]+)$/],
  ['jobs nova-db-create', /^novas nova$/],
  ['jobs nova-db-sync', jobCompletionPattern('nova-db-create')],
  ['jobs nova-cell-setup', jobCompletionPattern('nova-db-sync')],
  ['deployments nova-api', jobCompletionPattern('nova-cell-setup')],
  ['statefulsets nova-compute', /^(deployments nova-.*|(jobs|pods) nova-endpoint-create.*)$/],
  ['jobs nova-discover-hosts', /^(statefulsets nova-compute|(jobs|pods) nova-online-migrations.*)$/],
  ['openstackcontrolplanes ', /^(jobs|pods|deployments|statefulsets) .*$/],
];

/** Throws where a step of the chain is not in the log. */
export function measureOperatorLatency(auditLog: string, namespace: string, name = 'cloud'): OperatorLatency {
  const writes = readAuditedWrites(auditLog, namespace, name);
  const findCreation = (target: string) =>
    writes.find(({ subject, isByOperator, code }) => isByOperator && subject === target && code === 201);
  const steps = criticalPath.map(([target, cause]) => {
    const reaction = target.endsWith(' ')
      ? writes.findLast(({ subject, isByOperator }) => isByOperator && subject === target)
      : findCreation(target);
    if (reaction === undefined) throw new Error(`the audit log does not tell of ${target}`);
    // What the operator made itself is seen as it was made; of everything else the last word counts.
    const trigger =
      writes.findLast(({ subject, isByOperator, at }) => !isByOperator && cause.test(subject) && at < reaction.at) ??
      writes.find(({ subject, isByOperator }) => isByOperator && cause.test(subject));
    if (trigger === undefined) throw new Error(`the audit log does not tell what came before ${target}`);
    return { trigger: trigger.subject, reaction: target, ms: reaction.at - trigger.at };
  });
  return { seconds: steps.reduce((sum, { ms }) => sum + ms, 0) / 1000, steps };
}

/** One line, and the steps that took longest. */
export function formatOperatorLatency({ seconds, steps }: OperatorLatency): string {
  const longest = steps.toSorted((a, b) => b.ms - a.ms).slice(0, 3);
  return (
    `the operator's own share: ${seconds.toFixed(2)} s over ${steps.length} steps; the longest: ` +
    longest.map(({ trigger, reaction, ms }) => `${trigger.trim()} → ${reaction.trim()} ${ms} ms`).join(', ')
  );
}

interface AuditedWrite {
  readonly subject: string;
  readonly isByOperator: boolean;
  readonly code: number;
  readonly at: number;
}

function readAuditedWrites(auditLog: string, namespace: string, name: string): AuditedWrite[] {
  const writes: AuditedWrite[] = [];
  for (const line of readFileSync(auditLog, 'utf8').split('\n')) {
    if (!line.includes(`"namespace":"${namespace}"`)) continue;
    const entry = parseAuditEntry(line);
    const { resource = '', name: object = '' } = entry?.objectRef ?? {};
    const { code = 0 } = entry?.responseStatus ?? {};
    if (entry?.stage !== 'ResponseComplete' || code >= 300 || ['get', 'list', 'watch'].includes(entry.verb)) continue;
    if (object !== name && !object.startsWith(`${name}-`)) continue;
    writes.push({
      subject: `${resource} ${object.slice(name.length + 1)}`,
      isByOperator: entry.user.username === 'system:serviceaccount:openstack-operator:openstack-operator',
      code,
      at: Date.parse(entry.stageTimestamp),
    });
  }
  return writes.toSorted((a, b) => a.at - b.at);
}

interface AuditEntry {
  stage: string;
  verb: string;
  stageTimestamp: string;
  user: { username: string };
  objectRef?: { resource?: string; name?: string };
  responseStatus?: { code?: number };
}

/** Undefined for the last line, which may be half written. */
function parseAuditEntry(line: string): AuditEntry | undefined {
  try {
    return JSON.parse(line) as AuditEntry;
  } catch {
    return undefined;
  }
}
