import { readFileSync } from 'node:fs';

/**
 * The time that the operator's own reactions add to the deployment of a control plane, according to the API server's
 * audit log. For each step on the critical path, it counts the delay from the triggering write to the operator's next
 * write.
 */
export interface OperatorLatency {
  readonly seconds: number;
  /** The steps of the critical path in order, each with the milliseconds from the trigger to the reaction. */
  readonly steps: readonly { readonly trigger: string; readonly reaction: string; readonly ms: number }[];
}

/**
 * Returns a pattern for the audit log writes that report a Job's completion. It matches the Job and its Pod, because
 * the Pod status reports completion first.
 */
const jobCompletionPattern = (job: string): RegExp => new RegExp(`^(jobs ${job}|pods ${job}-[a-z0-9]+)$`);

/**
 * The steps on the critical path of a deployment. Each pairs an object that the operator writes with a pattern for the
 * objects whose changes trigger that write. Objects are written as `RESOURCE NAME`, without the control plane's name
 * prefix.
 */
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

/**
 * Computes the operator's latency from the audit log at the path `auditLog`.
 * @throws If a step of the critical path is missing from the log.
 */
export function measureOperatorLatency(auditLog: string, namespace: string, name = 'cloud'): OperatorLatency {
  const writes = readAuditedWrites(auditLog, namespace, name);
  const findCreation = (target: string) =>
    writes.find(({ subject, isByOperator, code }) => isByOperator && subject === target && code === 201);
  const steps = criticalPath.map(([target, cause]) => {
    const reaction = target.endsWith(' ')
      ? writes.findLast(({ subject, isByOperator }) => isByOperator && subject === target)
      : findCreation(target);
    if (reaction === undefined) throw new Error(`the audit log has no entry for ${target}`);
    // Find the write that triggered the operator's reaction: the last matching write by another client before it. If
    // there is none, use the operator's own first matching write.
    const trigger =
      writes.findLast(({ subject, isByOperator, at }) => !isByOperator && cause.test(subject) && at < reaction.at) ??
      writes.find(({ subject, isByOperator }) => isByOperator && cause.test(subject));
    if (trigger === undefined) throw new Error(`the audit log has no trigger for ${target}`);
    return { trigger: trigger.subject, reaction: target, ms: reaction.at - trigger.at };
  });
  return { seconds: steps.reduce((sum, { ms }) => sum + ms, 0) / 1000, steps };
}

/** Formats the total latency and the three slowest steps as one line. */
export function formatOperatorLatency({ seconds, steps }: OperatorLatency): string {
  const longest = steps.toSorted((a, b) => b.ms - a.ms).slice(0, 3);
  return (
    `operator latency: ${seconds.toFixed(2)} s over ${steps.length} steps; slowest: ` +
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

/** Returns undefined for invalid JSON, because the last line of the log can be incomplete. */
function parseAuditEntry(line: string): AuditEntry | undefined {
  try {
    return JSON.parse(line) as AuditEntry;
  } catch {
    return undefined;
  }
}
