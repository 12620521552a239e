import { readFileSync } from 'node:fs';

/**
 * The delay that the operator adds to a control plane deployment, according to the API server's audit log. It is the
 * sum of the operator's reaction times on the critical path.
 */
export interface OperatorLatency {
  readonly seconds: number;
  /** The steps of the critical path in order, each with the milliseconds from the trigger to the reaction. */
  readonly steps: readonly { readonly trigger: string; readonly reaction: string; readonly ms: number }[];
}

/**
 * Returns a pattern that matches a Job and its Pod in the audit log. The Pod is included because its status reports
 * completion first.
 */
const jobCompletionPattern = (job: string): RegExp => new RegExp(`^(jobs ${job}|pods ${job}-[a-z0-9]+)$`);

/**
 * The steps on the critical path of a deployment. In each pair, `reaction` is an object that the operator writes.
 * `trigger` matches the objects that cause this write. Objects have the form `RESOURCE NAME`, without the control
 * plane's name prefix.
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
    // Find the write that triggered the operator's reaction. Prefer the last earlier match from another client. Fall
    // back to the operator's own first match.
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
