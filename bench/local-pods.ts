/**
 * Runs Pods with runc, without Kubernetes. It provides their volumes, a bridge, DNS and the probes of the kubelet. The
 * calling process must have its own network and mount namespaces.
 */
import type { V1Container, V1PodSpec, V1Probe } from '@kubernetes/client-node';
import { execFile, execFileSync, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { chownSync, mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Wire } from '../src/kube/object.ts';
import { readCgroupCpuSeconds } from './cpu.ts';

interface PodDefinition {
  readonly name: string;
  /** The headless Service of a StatefulSet. */
  readonly subdomain?: string | undefined;
  readonly spec: Wire<V1PodSpec>;
}

export interface LocalPod extends PodDefinition {
  readonly address: string;
  isReady: boolean;
}

const [domain, gateway] = ['default.svc.cluster.local', '10.99.0.1'];
const ip = (args: string) => execFileSync('ip', args.split(' '));

export class LocalPods {
  readonly pods: LocalPod[] = [];
  /** Holds a directory for each Pod, with its volumes and its `log`. */
  readonly folder = mkdtempSync(join(tmpdir(), 'local-pods-'));
  readonly #cgroup = `local-pods-${process.hrtime.bigint()}`;
  readonly #rootfs: string;
  readonly #readSecret: (name: string) => Readonly<Record<string, string>>;

  /** `rootfs` replaces every image. `readSecret` returns the Base64 values of a Secret. */
  constructor(rootfs: string, readSecret: (name: string) => Readonly<Record<string, string>>) {
    [this.#rootfs, this.#readSecret] = [rootfs, readSecret];
    execFileSync('mount', ['-t', 'tmpfs', 'run', '/run']);
    for (const args of ['link set lo up', 'link add pods up type bridge', `address add ${gateway}/24 dev pods`])
      ip(args);
    const dns = createSocket('udp4', (query, client) => dns.send(this.#resolve(query), client.port, client.address));
    dns.bind(53, gateway).unref();
  }

  start(definition: PodDefinition): void {
    const pod = { ...definition, address: `10.99.0.${this.pods.length + 2}`, isReady: false };
    const { name, address, spec } = pod;
    const [container, bundle] = [spec.containers[0]!, join(this.folder, name)];
    this.pods.push(pod);
    ip(`netns add ${name}`);
    ip(`link add ${linkOf(pod)} up master pods type veth peer name eth0 netns ${name}`);
    for (const args of ['link set lo up', 'link set eth0 up', `address add ${address}/24 dev eth0`])
      ip(`-n ${name} ${args}`);
    mkdirSync(bundle);
    writeFileSync(join(bundle, 'config.json'), JSON.stringify(this.#describe(pod, container, bundle)));
    const log = openSync(join(bundle, 'log'), 'a');
    spawn('runc', ['run', '--bundle', bundle, name], { stdio: ['ignore', log, log] }).unref();
    void runProbes(pod, container);
  }

  setConnected(pod: LocalPod, isConnected: boolean): void {
    ip(`link set ${linkOf(pod)} ${isConnected ? 'master pods' : 'nomaster'}`);
  }

  /** Returns the CPU time of a Pod, including its exec probes. */
  readCpuSeconds({ name }: LocalPod): number {
    return readCgroupCpuSeconds(`${this.#cgroup}-${name}`);
  }

  /** Kills the Pods and deletes their volumes. The logs remain. */
  stop(): void {
    for (const { name } of this.pods) {
      execFileSync('runc', ['delete', '--force', name]);
      rmSync(join(this.folder, name, 'volumes'), { recursive: true });
    }
  }

  /** Creates the volumes of a container, and returns its OCI runtime configuration. */
  #describe({ name, address, spec }: LocalPod, container: Wire<V1Container>, bundle: string): object {
    const uid = spec.securityContext?.runAsUser ?? 0;
    const bind = (source: string, destination: string) => ({ source, destination, options: ['rbind'] });
    const volumes = (container.volumeMounts ?? []).map((mount) => {
      const directory = join(bundle, 'volumes', mount.name);
      mkdirSync(directory, { recursive: true });
      chownSync(directory, uid, uid);
      const secret = spec.volumes?.find((volume) => volume.name === mount.name)?.secret?.secretName;
      for (const [key, value] of Object.entries(secret === undefined ? {} : this.#readSecret(secret)))
        writeFileSync(join(directory, key), value, 'base64');
      return bind(join(directory, mount.subPath ?? ''), mount.mountPath);
    });
    const files = Object.entries({
      hosts: `127.0.0.1 localhost\n${address} ${name}\n`,
      'resolv.conf': `search ${domain} svc.cluster.local cluster.local\nnameserver ${gateway}\noptions ndots:5\n`,
    }).map(([file, text]) => {
      writeFileSync(join(bundle, file), text);
      return bind(join(bundle, file), `/etc/${file}`);
    });
    // The only variable of these Pods without a literal value is POD_IP.
    const env = (container.env ?? []).map((variable) => `${variable.name}=${variable.value ?? address}`);
    return {
      ociVersion: '1.0.2',
      hostname: name,
      root: { path: this.#rootfs, readonly: true },
      process: {
        cwd: '/',
        user: { uid, gid: uid },
        args: container.command,
        env: ['PATH=/usr/sbin:/usr/bin', 'LANG=C.UTF-8', `HOSTNAME=${name}`, ...env],
      },
      mounts: [
        { destination: '/proc', type: 'proc', source: 'proc' },
        ...['/dev', '/dev/shm'].map((destination) => ({ destination, type: 'tmpfs', source: 'tmpfs' })),
        ...files,
        ...volumes,
      ],
      linux: {
        cgroupsPath: `/${this.#cgroup}-${name}`,
        sysctl: Object.fromEntries((spec.securityContext?.sysctls ?? []).map((each) => [each.name, each.value])),
        namespaces: [
          { type: 'network', path: `/run/netns/${name}` },
          ...['pid', 'mount', 'uts', 'ipc'].map((type) => ({ type })),
        ],
      },
    };
  }

  /** Returns the response to a DNS query for a Pod or its headless Service (RFC 1035, section 4.1). */
  #resolve(query: Buffer): Buffer {
    const labels = [];
    let end = 12;
    for (; query[end]! > 0; end += query[end]! + 1)
      labels.push(query.toString('ascii', end + 1, end + 1 + query[end]!));
    const host = labels.join('.').toLowerCase();
    const found = this.pods.filter(({ name, subdomain }) =>
      [`${subdomain}.${domain}`, `${name}.${subdomain}.${domain}`].includes(host),
    );
    const isTypeA = query.readUInt16BE(end + 1) === 1;
    const records = (isTypeA ? found : []).map(({ address }) =>
      Buffer.from([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 30, 0, 4, ...address.split('.').map(Number)]),
    );
    const header = Buffer.from([0x85, found.length > 0 ? 0x80 : 0x83, 0, 1, 0, records.length, 0, 0, 0, 0]);
    return Buffer.concat([query.subarray(0, 2), header, query.subarray(12, end + 5), ...records]);
  }
}

function linkOf({ address }: LocalPod): string {
  return `pod${address.split('.')[3]}`;
}

/** Runs the probes at their periods. A failed liveness probe marks the Pod as unready instead of restarting it. */
async function runProbes(
  pod: LocalPod,
  { startupProbe, readinessProbe, livenessProbe }: Wire<V1Container>,
): Promise<void> {
  const passes = async ({ exec, httpGet, periodSeconds = 10 }: Wire<V1Probe> = {}): Promise<boolean> => {
    // Probes start at multiples of their period, so that their own duration does not lengthen it.
    await pause(periodSeconds * 1000 - ((performance.now() + offsetMs) % (periodSeconds * 1000)), 0, { ref: false });
    const result = exec?.command
      ? promisify(execFile)('runc', ['exec', pod.name, ...exec.command]).then(() => true)
      : fetch(`http://${pod.address}:${httpGet?.port}${httpGet?.path}`, { headers: { connection: 'close' } }).then(
          ({ ok }) => ok,
        );
    return result.catch(() => false);
  };
  const offsetMs = Number(pod.address.split('.')[3]) * 1370;
  while (!(await passes(startupProbe)));
  const repeat = async (probe: Wire<V1Probe> | undefined, report: (hasPassed: boolean) => void) => {
    for (;;) report(await passes(probe));
  };
  await Promise.all([
    repeat(readinessProbe, (hasPassed) => (pod.isReady = hasPassed)),
    repeat(livenessProbe, (hasPassed) => (pod.isReady &&= hasPassed)),
  ]);
}
