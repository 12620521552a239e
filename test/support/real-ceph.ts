import { execFileSync } from 'node:child_process';

/** A one-OSD Ceph cluster that `cluster/ceph.sh` runs on this host. */
export class RealCeph {
  /** The value for `spec.ceph`. */
  readonly spec: { readonly fsid: string; readonly monitors: readonly string[] };
  readonly #flags: readonly string[];
  readonly #configPath: string;

  /**
   * Creates or starts the cluster. The default is the cluster that the Pods on the real node can reach. `wipe` first
   * deletes what an interrupted run has left.
   */
  constructor({ name = 'ceph', address = '10.88.0.1', wipe = false } = {}) {
    this.#flags = ['--name', name, '--address', address];
    if (wipe) this.control('wipe');
    this.#configPath = this.control('up');
    this.spec = { fsid: this.run('ceph', 'fsid'), monitors: [address] };
  }

  control(action: 'up' | 'stop' | 'wipe'): string {
    const args = ['cluster/ceph.sh', ...this.#flags, action];
    return execFileSync('bash', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] }).trim();
  }

  /** Runs a client as the Ceph administrator and returns its output. Throws if it fails. */
  run(client: 'ceph' | 'rbd' | 'rados', ...args: string[]): string {
    return execFileSync(client, ['--conf', this.#configPath, ...args], { encoding: 'utf8', stdio: 'pipe' }).trim();
  }

  keyOf(user: string): string {
    return this.run('ceph', 'auth', 'get-key', `client.${user}`);
  }

  /** Gives a user the OSD capabilities `osd`, and creates the user if necessary. */
  setCapabilities(user: string, osd: string): void {
    this.run('ceph', 'auth', 'get-or-create', `client.${user}`);
    this.run('ceph', 'auth', 'caps', `client.${user}`, 'mon', 'profile rbd', 'mgr', 'profile rbd', 'osd', osd);
  }

  /** Limits a pool to one object, which it already exceeds, or removes that limit. */
  setFull(pool: string, isFull: boolean): void {
    this.run('ceph', 'osd', 'pool', 'set-quota', pool, 'max_objects', isFull ? '1' : '0');
  }

  /** Returns the MD5 checksum of the contents of an RBD image. Throws if the image does not exist. */
  checksumOf(pool: string, image: string): string {
    const script = 'set -o pipefail; rbd --conf "$0" export --no-progress "$1" - | md5sum';
    return execFileSync('bash', ['-c', script, this.#configPath, `${pool}/${image}`], { encoding: 'utf8' });
  }

  /** Returns the first `length` bytes of an RBD image. The result is empty if the image does not exist. */
  read(pool: string, image: string, length: number): Buffer {
    const script = 'rbd --conf "$0" export --no-progress "$1" - 2>/dev/null | head -c "$2"';
    const args = [this.#configPath, `${pool}/${image}`, String(length)];
    return execFileSync('bash', ['-c', script, ...args], { maxBuffer: Infinity });
  }

  /** Opens a LUKS volume as QEMU does for an instance, and runs one `qemu-io` command. Throws if the command fails. */
  runOnEncryptedVolume(image: string, passphrase: string, command: string): void {
    const rbd = `file.driver=rbd,file.conf=${this.#configPath},file.pool=volumes,file.image=${image}`;
    const script = 'cat | qemu-io --object secret,id=key,file=/dev/stdin --image-opts "$0" -c "$1"';
    execFileSync('bash', ['-c', script, `driver=luks,key-secret=key,${rbd}`, command], { input: passphrase });
  }

  /** Returns the RBD images of a pool, except for the temporary image of the operator's check. */
  listImages(pool: string): string[] {
    const names = JSON.parse(this.run('rbd', 'ls', '--format=json', pool)) as string[];
    return names.filter((name) => !name.startsWith('openstack-operator-check-'));
  }
}
