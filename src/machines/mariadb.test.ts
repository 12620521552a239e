import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { digest, live, scopeWith } from '../../test/support/scope.ts';
import { Shell } from '../../test/support/shell.ts';
import { Builtin } from '../kube/object.ts';
import { fill } from './engine/text.ts';
import { mariadb } from './mariadb.ts';

const secret = live(Builtin.Secret, 'a-root-password', { digests: { password: digest('p') } });
const certificate = live(Builtin.Secret, 'a-tls', {
  digests: { 'tls.key': digest('k'), 'tls.crt': digest('c'), 'ca.crt': digest('a') },
});

function fileOf(name: string): string {
  const config = mariadb.children.find(({ id }) => id === 'config');
  const spec = mariadb.declaration.spec.parse({});
  const due = config?.look(scopeWith<unknown>({ kind: 'MariaDB', spec, objects: [secret, certificate] })).due;
  if (due?.verb !== 'create') throw new Error('the configuration is not written');
  return fill(due.files?.[name] ?? [], () => 'pw');
}

const install = 'for word; do case $word in --datadir=*) mkdir "${word#--datadir=}";; esac; done';
let shell: Shell;
beforeEach(() => void (shell = new Shell({ 'mariadb-install-db': install, mariadbd: '' })));
afterEach(() => shell.end());
const start = () => shell.run(fileOf('start.sh'), { '/var/lib/mysql/': '', '/etc/mariadb/': '' }).status;

describe('the start of MariaDB', () => {
  // detects-mutation: mariadb-root-password-not-set
  it('sets the password of root each time: the image takes none from the environment', () => {
    for (const _ of ['first', 'again']) {
      expect(start()).toBe(0);
      expect(shell.calls().at(-1)).toBe('mariadbd --defaults-file=my.cnf --init-file=init.sql');
    }
    expect(fileOf('init.sql').split('\n')).toContain("ALTER USER 'root'@'%' IDENTIFIED BY 'pw' ACCOUNT UNLOCK;");
  });

  it.each([
    { versions: ['10.11.19', '11.8.3', '10.11.19'], started: [true, true, false] },
    { versions: ['10.6.1', '10.11.9', '10.6.1', '10.11.2'], started: [true, true, false, true] },
  ])('rejects a server that is older than one that has used the volume: $versions', ({ versions, started }) => {
    const results = versions.map((version) => {
      shell.program('mariadbd', `echo 'mariadbd  Ver ${version}-MariaDB for debian-linux-gnu on x86_64 (Debian 12.1)'`);
      return shell.run(fileOf('check-version.sh'), { '/var/lib/mysql/': '' }).status === 0;
    });
    expect(results).toEqual(started);
  });

  it('installs once, and again only where that was interrupted', () => {
    shell.program('mariadb-install-db', `${install}; exit 1`);
    expect(start()).not.toBe(0);
    expect(shell.calls().map((call) => call.split(' ')[0])).toEqual(['mariadb-install-db']);
    shell.program('mariadb-install-db', install);
    expect(start()).toBe(0);
    expect(shell.calls().map((call) => call.split(' ')[0])).toEqual(['mariadb-install-db', 'mariadbd']);
    expect(start()).toBe(0);
    expect(shell.calls().map((call) => call.split(' ')[0])).toEqual(['mariadbd']);
  });
});
