import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { digest, buildLiveObject, createRenderContext } from '../../../../../test/support/render-context.ts';
import { ShellScriptRunner } from '../../../../../test/support/shell.ts';
import { Builtin } from '../../../../kube/object.ts';
import { mariadb } from './index.ts';
import { renderTemplate } from '../../../../../test/support/secret-template.ts';

const secret = buildLiveObject(Builtin.Secret, 'a-root-password', { digests: { password: digest('p') } });
const certificate = buildLiveObject(Builtin.Secret, 'a-tls', {
  digests: { 'tls.key': digest('k'), 'tls.crt': digest('c'), 'ca.crt': digest('a') },
});

function renderFile(name: string): string {
  const config = mariadb.managedResources.find(({ id }) => id === 'config');
  const spec = mariadb.declaration.spec.parse({});
  const action = config?.observe(
    createRenderContext<unknown>({ kind: 'MariaDB', spec, objects: [secret, certificate] }),
  ).action;
  if (action?.verb !== 'create') throw new Error('expected an action that creates the configuration');
  return renderTemplate(action.files?.[name] ?? [], () => 'pw');
}

const fakeInstallScript = 'for word; do case $word in --datadir=*) mkdir "${word#--datadir=}";; esac; done';
let shell: ShellScriptRunner;
beforeEach(() => void (shell = new ShellScriptRunner({ 'mariadb-install-db': fakeInstallScript, mariadbd: '' })));
afterEach(() => shell.dispose());
const start = () => shell.run(renderFile('start.sh'), { '/var/lib/mysql/': '', '/etc/mariadb/': '' }).status;

describe('MariaDB startup', () => {
  it('sets the root password on every start, because the image does not read it from the environment', () => {
    for (const _ of ['first', 'again']) {
      expect(start()).toBe(0);
      expect(shell.calls().at(-1)).toBe('mariadbd --defaults-file=my.cnf --init-file=init.sql');
    }
    expect(renderFile('init.sql').split('\n')).toContain("ALTER USER 'root'@'%' IDENTIFIED BY 'pw' ACCOUNT UNLOCK;");
  });

  it.each([
    { versions: ['10.11.19', '11.8.3', '10.11.19'], started: [true, true, false] },
    { versions: ['10.6.1', '10.11.9', '10.6.1', '10.11.2'], started: [true, true, false, true] },
  ])('rejects a server that is older than one that has used the volume: $versions', ({ versions, started }) => {
    const results = versions.map((version) => {
      shell.addStub('mariadbd', `echo 'mariadbd  Ver ${version}-MariaDB for debian-linux-gnu on x86_64 (Debian 12.1)'`);
      return shell.run(renderFile('check_version.sh'), { '/var/lib/mysql/': '' }).status === 0;
    });
    expect(results).toEqual(started);
  });

  it('initializes the data directory once, and again only after an interruption', () => {
    shell.addStub('mariadb-install-db', `${fakeInstallScript}; exit 1`);
    expect(start()).not.toBe(0);
    expect(shell.calls().map((call) => call.split(' ')[0])).toEqual(['mariadb-install-db']);
    shell.addStub('mariadb-install-db', fakeInstallScript);
    expect(start()).toBe(0);
    expect(shell.calls().map((call) => call.split(' ')[0])).toEqual(['mariadb-install-db', 'mariadbd']);
    expect(start()).toBe(0);
    expect(shell.calls().map((call) => call.split(' ')[0])).toEqual(['mariadbd']);
  });
});
