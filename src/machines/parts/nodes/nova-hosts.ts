import { Builtin } from '../../../kube/object.ts';
import { Annotation } from '../../engine/annotations.ts';
import { answerForms } from '../../engine/answers.ts';
import type { Child, Finding } from '../../engine/child.ts';
import { isOvertaken, overtake, parseKey, type Key } from '../../engine/ledger.ts';
import { childName, type Scope } from '../../engine/scope.ts';
import { onDatabase } from '../data/database.ts';
import { deletionOf } from '../deletion-of.ts';
import { trustVariable } from '../tls/api-tls.ts';
import { identityPrelude } from '../openstack/identity-script.ts';
import { identityUrl } from '../openstack/identity.ts';
import { optional } from '../optional.ts';
import { job, jobOf } from '../pods/job.ts';
import type { Program } from '../pods/pod-spec.ts';
import { bin, configMounts } from '../pods/program.ts';

/** Computes, by the names that Nova knows them by. */
interface HostsPart<Spec> {
  /** Those that have to be mapped. */
  readonly wanted: (scope: Scope<Spec>) => readonly string[];
  /** Those that have a Pod, in whatever state, or are to have one. */
  readonly there: (scope: Scope<Spec>) => readonly string[];
  /** Each that is to have a Pod has one that is ready: only then is one that has none gone for good. */
  readonly isComplete: (scope: Scope<Spec>) => boolean;
  /** The workload that they are Pods of. */
  readonly computes: Child<Spec>;
  readonly program: (scope: Scope<Spec>, name: string, script: string, env: Record<string, string>) => Program;
  readonly url: (scope: Scope<Spec>) => string;
}

/** The Job by which the cell learns of computes, and the one by which Nova forgets those that are gone for good. */
export function hostJobs<Spec>(part: HostsPart<Spec>): readonly Child<Spec>[] {
  const discover = optional(
    job<Spec>({
      id: 'discover-hosts',
      alone: onDatabase,
      after: part.computes,
      key: (scope) => mappingKey(scope, part.wanted(scope)),
      program: (scope) =>
        part.program(scope, 'discover-hosts', 'discover.sh', {
          CELL_UUID: cellOf(scope),
          HOSTS: part.wanted(scope).join(' '),
        }),
    }),
    (scope) =>
      // mutation-site: host-discovery-job-skipped
      mappingKey(scope, part.wanted(scope))['hosts'] === ''
        ? { reason: 'NotNeeded', message: 'There are no compute hosts to map to the Nova cell' }
        : undefined,
  );
  return [discover, forgetting(part, discover)];
}

function cellOf<Spec>(scope: Scope<Spec>): string {
  return scope.record.jobOutputs['cell-setup'] ?? '';
}

/** What is on record of the computes. */
interface Known {
  /** All that were mapped. */
  readonly mapped: readonly string[];
  /** Those of them that Nova was told to forget since, and may have forgotten. */
  readonly asked: readonly string[];
  /** Those of `asked` that it certainly has. */
  readonly forgotten: readonly string[];
  /** Why it kept others of them, by host. */
  readonly left: ReadonlyMap<string, string>;
  /** Counts up with each mapping after one was forgotten: it is another run, though the hosts may be the same. */
  readonly round: number;
  /** What Nova was last told to forget in this round. */
  readonly last: Key | undefined;
}

function known<Spec>(scope: Scope<Spec>): Known {
  const { record } = scope;
  const cell = cellOf(scope);
  const [ran = {}, asking = {}] = [record.jobs['discover-hosts'], record.jobs['forget-hosts']];
  const isOfCell = ran['cell'] === cell;
  const isOfRound = isOfCell && asking['cell'] === cell && asking['round'] === ran['round'];
  const asked = isOfRound ? namesIn(asking['hosts']) : [];
  const isSure = isOfRound && !isOvertaken(asking);
  const left = isSure ? whyLeft(record.jobOutputs['forget-hosts']) : new Map<string, string>();
  return {
    mapped: isOfCell ? namesIn(ran['hosts']) : [],
    asked,
    forgotten: isSure ? asked.filter((host) => !left.has(host)) : [],
    left,
    round: isOfCell ? Number(ran['round'] ?? 0) : 0,
    last: isOfRound ? asking : undefined,
  };
}

function namesIn(text = ''): string[] {
  return text.split(',').filter((name) => name !== '');
}

function keyOf(cell: string, hosts: readonly string[], round: number): Key {
  return { cell, hosts: [...new Set(hosts)].sort().join(','), ...(round === 0 ? {} : { round: String(round) }) };
}

/** While all that are wanted have been mapped, and none was forgotten since, the last run stands: fewer need no Job. */
function mappingKey<Spec>(scope: Scope<Spec>, wanted: readonly string[]): Key {
  const cell = cellOf(scope);
  const { mapped, asked, forgotten, round } = known(scope);
  if (wanted.every((host) => mapped.includes(host) && !asked.includes(host))) return keyOf(cell, mapped, round);
  const kept = mapped.filter((host) => !forgotten.includes(host));
  return keyOf(cell, [...kept, ...wanted], asked.length === 0 ? round : round + 1);
}

/**
 * Job `-forget-hosts`: takes computes that are gone for good out of Nova's list, their cell and Placement. Nothing waits
 * for it. That it begins is on record before it does, so that one that comes back is mapped anew, however it ended.
 */
function forgetting<Spec>(part: HostsPart<Spec>, discover: Child<Spec>): Child<Spec> {
  const gone = (scope: Scope<Spec>): readonly string[] => {
    const there = part.there(scope);
    return known(scope).mapped.filter((host) => !there.includes(host));
  };
  const task = job<Spec>({
    id: 'forget-hosts',
    alone: onDatabase,
    after: discover,
    key: (scope) => {
      const { left, round, last } = known(scope);
      // Who has moved the servers away asks for another try.
      const isOpen = last === undefined || left.size > 0;
      const retry = isOpen ? scope.cr.metadata.annotations?.[Annotation.retry] : last['retry'];
      return { ...keyOf(cellOf(scope), gone(scope), round), ...(retry === undefined ? {} : { retry }) };
    },
    says: { what: 'the list of compute services that could not be deleted', form: answerForms.hosts },
    program: (scope) => forgetProgram(scope, part, gone(scope)),
  });
  const look = (scope: Scope<Spec>): Finding => {
    const by = { kind: Builtin.Job.kind, name: task.nameIn(scope) };
    const quiet = {
      is: 'ready',
      settled: true,
      reason: 'NotNeeded',
      message: 'No compute service needs to be deregistered',
      by,
    } as const;
    const live = jobOf(scope, task.id);
    const told = parseKey(live?.metadata.annotations?.[Annotation.key])?.['hosts'];
    const { asked, last } = known(scope);
    const back = [...asked, ...namesIn(told)].find((host) => part.there(scope).includes(host));
    if (back !== undefined) {
      const again = last === undefined ? {} : { learned: { jobs: { [task.id]: overtake(last) } } };
      if (live === undefined || live.metadata.deletionTimestamp !== undefined) return { ...quiet, ...again };
      // Its service would be taken away under a compute that has just started.
      return {
        ...quiet,
        ...again,
        due: deletionOf(
          Builtin.Job,
          live,
          'Foreground',
          `canceling the deregistration because compute host ${back} has returned`,
        ),
      };
    }
    // mutation-site: compute-removed-during-rollout
    if (gone(scope).length === 0 || !part.isComplete(scope)) return quiet;
    const found = task.look(scope);
    if (found.due?.verb === 'create') {
      const key = parseKey(found.key) ?? {};
      return { ...found, due: { ...found.due, noted: { jobs: { [task.id]: overtake(key) } } } };
    }
    const said = found.learned?.jobOutputs?.[task.id] ?? scope.record.jobOutputs[task.id];
    return found.is === 'ready' ? { ...found, ...kept(scope, whyLeft(said)) } : found;
  };
  return { ...task, look: (scope) => ({ ...look(scope), beside: true }) };
}

/** What is to be done about computes that Nova was not let forget. */
function kept<Spec>(
  scope: Scope<Spec>,
  left: ReadonlyMap<string, string>,
): Pick<Finding, 'message' | 'notes'> | undefined {
  if (left.size === 0) return undefined;
  const of = (why: string): string => [...left].flatMap(([host, is]) => (is === why ? [host] : [])).join(', ');
  const [servers, up] = [of('servers'), of('up')];
  const message = [
    ...(servers === ''
      ? []
      : [
          `Cannot deregister removed compute hosts that still have instances: ${servers}. Evacuate or delete the instances`,
        ]),
    ...(up === ''
      ? []
      : [
          `Cannot deregister compute hosts that have no Pod but are still up in Nova: ${up}. Stop nova-compute on these hosts`,
        ]),
    `To retry the deregistration afterward, run 'kubectl openstack retry nova/${scope.name}'`,
  ].join('. ');
  return { message, notes: [{ type: 'Warning', reason: 'ComputeRemovalBlocked', message }] };
}

function whyLeft(said = ''): ReadonlyMap<string, string> {
  return new Map(
    namesIn(said).flatMap((entry): [string, string][] => {
      const [host = '', why] = entry.split('=');
      return why === undefined ? [] : [[host, why]];
    }),
  );
}

function forgetProgram<Spec>(scope: Scope<Spec>, part: HostsPart<Spec>, hosts: readonly string[]): Program {
  const made = part.program(scope, 'forget-hosts', 'forget.py', {
    AUTH_URL: `${identityUrl(scope)}/v3`,
    NOVA_URL: part.url(scope),
    HOSTS: hosts.join(' '),
    ...trustVariable(scope),
  });
  const secret = childName(scope, 'service-password');
  return {
    ...made,
    command: [bin('python3'), '/etc/nova/forget.py'],
    mounts: [
      ...configMounts(scope, { '/etc/nova/forget.py': 'forget.py' }),
      { at: '/etc/nova/service-password', secret, file: 'password' },
    ],
  };
}

/**
 * Nova takes the service, its place in the cell and in aggregates, and its provider in Placement away at once. It refuses
 * while there are servers. One that reports is left alone: it would go on without a service until it is started anew.
 */
export const forgetScript = `${identityPrelude}
import os
import signal

hosts = os.environ["HOSTS"].split()
url = os.environ["NOVA_URL"] + "/os-services"
session = login(os.environ["AUTH_URL"], "nova", read("/etc/nova/service-password"), "service")
signal.signal(signal.SIGTERM, lambda *_: sys.exit("Terminated before all compute services were deregistered"))


def ask(method, url):
    return session.request(url, method, connect_retries=6, timeout=60, headers={"OpenStack-API-Version": "compute 2.69"})


kept = {}
# A compute that has ended counts as up for a minute.
deadline = time.monotonic() + 120
while hosts:
    services = {each["host"]: each for each in ask("GET", url + "?binary=nova-compute").json()["services"]}
    for host in list(hosts):
        service = services.get(host, {"state": "gone"})
        if "state" not in service:
            sys.exit(f"Nova cannot report the state of compute host {host}, because its cell database does not respond")
        if service["state"] == "up":
            if time.monotonic() < deadline:
                continue
            kept[host] = "up"
        elif service["state"] == "down":
            try:
                ask("DELETE", f"{url}/{service['id']}")
                print("Deleted the compute service of host", host)
            except exceptions.NotFound:
                pass
            except exceptions.Conflict as error:
                print(f"Cannot delete the compute service of host {host}: {error}")
                kept[host] = "servers"
        hosts.remove(host)
    if hosts:
        time.sleep(2)

said = ""
for host, why in kept.items():
    # Kubernetes cuts what is longer than 4096 bytes.
    if len(said) < 3800:
        said += f",{host}={why}"
with open("/dev/termination-log", "w", encoding="utf-8") as file:
    file.write(said[1:] or "none")
`;
