/**
 * `npm run bench:cloud`: whole control planes on a real API server with simulated nodes, beside the budgets of the
 * design: time, requests, writes, CPU, memory. Printed, never asserted: machines are shared and noisy.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { openStackControlPlane } from '../src/machines/openstackcontrolplane.ts';
import { systemClock as clock } from '../src/runtime/system.ts';
import { isWrite, OperatorProcess, requests } from '../test/api-server/operator.ts';
import { cpuSeconds } from './cpu.ts';
import { shareOf, tellShare } from './share.ts';
import { asInstalled, bringUp, build, idle, makeNamespace, onCluster, synced, wait, type Place } from './place.ts';

const { values } = parseArgs({
  options: {
    clouds: { type: 'string', default: '20' },
    runs: { type: 'string', default: '3' },
    /** `HA`: three of all that holds state, and several of each API. */
    availability: { type: 'string' },
    /** More of the spec, such as `{"tls": {"enabled": true}}`. */
    spec: { type: 'string', default: '{}' },
    /** The tree of another version. */
    of: { type: 'string', default: '.' },
    /** For Node, such as `--flag=--cpu-prof`. */
    flag: { type: 'string', multiple: true, default: [] },
  },
});
const jobs = [
  'db-create',
  'db-sync',
  'bootstrap',
  'endpoint-create',
  'cell-setup',
  'discover-hosts',
  'online-migrations',
];
/** Infrastructure; Keystone's three Jobs and its API; Nova's databases, schema, cell, APIs, compute, mapping. */
const chain = 3 + (4 + 4 + 3 + 4) + (4 + 4 + 4 + 3 + 3 + 4);
const realistic = {
  'sim/ready-delay': '3s',
  'sim/run-time': '4s',
  ...Object.fromEntries(jobs.map((job) => [`${job}.sim/ready-delay`, '0s'])),
};

build(values.of);
const operator = new OperatorProcess(asInstalled(values.of, ...values.flag));

await onCluster(
  async (place) => {
    try {
      for (let run = 1; run <= Number(values.runs); run++) {
        await one(place, `instant-${run}`, {}, 'instant Jobs and Pods', 0);
        await one(place, `slow-${run}`, realistic, `Jobs of 4 s, Pods of 3 s (a chain of ${chain} s)`, chain);
      }
      if (Number(values.clouds) > 0) await many(place, Number(values.clouds));
    } finally {
      await operator.stop();
    }
  },
  { name: 'bench-cloud', nodes: 5, of: values.of },
);

/** A process that has compiled nothing yet, and has looked at what there is. */
async function anew(): Promise<void> {
  await operator.stop();
  await operator.start();
  await synced(operator);
  await idle(operator);
}

async function one(
  place: Place,
  namespace: string,
  delays: Record<string, string>,
  what: string,
  waits: number,
): Promise<void> {
  await anew();
  await makeNamespace(place, namespace, delays);
  const [cpu, begun] = [cpuSeconds(operator.pid), clock.monotonic()];
  await apply(place, [namespace]);
  const seconds = (clock.monotonic() - begun) / 1000;
  await wait(1500);
  const made = requests().filter((request) => request.namespace === namespace);
  const beyond = waits === 0 ? '' : `, ${(seconds - waits).toFixed(2)} s beyond the chain (budget < 1)`;
  console.log(
    `${what}: ${seconds.toFixed(2)} s${waits === 0 ? ' (budget 3)' : ''}${beyond}; ${made.length} requests (budget 250), ` +
      `${made.filter(isWrite).length} writes, ${made.filter(({ code }) => code >= 400).length} refused; ` +
      `${(cpuSeconds(operator.pid) - cpu).toFixed(2)} CPU-s of the operator`,
  );
  console.log(`  ${tellShare(shareOf(place.cluster.auditLog, namespace))}`);
  const counts = new Map<string, number>();
  for (const { verb, resource, subresource } of made) {
    const name = `${verb} ${resource}${subresource === '' ? '' : `/${subresource}`}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  console.log(
    `  ${[...counts]
      .sort(([, a], [, b]) => b - a)
      .map(([name, count]) => `${name} ${count}`)
      .join(', ')}`,
  );
}

async function many(place: Place, count: number): Promise<void> {
  const namespaces = Array.from({ length: count }, (_, index) => `many-${index + 1}`);
  await anew();
  for (const namespace of namespaces) await makeNamespace(place, namespace);
  const others = ['kube-apiserver', 'etcd', 'kube-controller-manager', 'kube-scheduler', 'kwok'].map((name) => {
    const pid = parseInt(readFileSync(join(place.cluster.dir, 'run', `${name}.pid`), 'utf8'), 10);
    return { name, pid, cpu: cpuSeconds(pid) };
  });
  const each = (pid: number, from: number): string => ((cpuSeconds(pid) - from) / count).toFixed(2);
  const [cpu, begun] = [cpuSeconds(operator.pid), clock.monotonic()];
  await apply(place, namespaces);
  const seconds = (clock.monotonic() - begun) / 1000;
  console.log(
    `${count} control planes in ${count} namespaces: all Ready after ${seconds.toFixed(1)} s, ` +
      `${each(operator.pid, cpu)} CPU-s each (budget 0.6); resident ${operator.residentMiB().toFixed(0)} MiB`,
  );
  const spent = others.map(({ name, pid, cpu: from }) => ({ name, cost: each(pid, from) }));
  const together = spent.reduce((sum, { cost }) => sum + Number(cost), 0).toFixed(2);
  console.log(`  CPU-s each of ${spent.map(({ name, cost }) => `${name} ${cost}`).join(', ')}: ${together} together`);
  console.log(`  ${fairness(place)}`);
  // What is only told in other words follows within a second or two.
  for (let seen = -1; seen !== requests().length; await wait(2500)) seen = requests().length;
  const before = requests().length;
  await anew();
  console.log(`started again: ${requests().slice(before).filter(isWrite).length} writes (budget 0)`);
}

/** What API Priority and Fairness did with the requests of service accounts, of which the operator's is the only one here. */
function fairness({ cluster }: Place): string {
  const lines = cluster.ask('get', '--raw', '/metrics').split('\n');
  const [dispatched, rejected, waited] = [
    'dispatched_requests_total',
    'rejected_requests_total',
    'request_wait_duration_seconds_sum',
  ].map((name) =>
    lines
      .filter((line) => line.startsWith(`apiserver_flowcontrol_${name}{`) && line.includes('"service-accounts"'))
      .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0),
  );
  return `Priority and Fairness: ${dispatched} dispatched, ${rejected} rejected, ${waited?.toFixed(2)} s in queues`;
}

function apply(place: Place, namespaces: readonly string[]): Promise<void> {
  const { availability } = values;
  const spec = { availability, ovnNetwork: {}, nova: { virtType: 'fake' }, ...(JSON.parse(values.spec) as object) };
  const clouds = namespaces.map((namespace) => ({ metadata: { namespace, name: 'cloud' }, spec }));
  return bringUp(place, openStackControlPlane.type, clouds);
}
