import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { renderCloudsYaml } from '../../src/tools/cli/commands/clouds-yaml.ts';
import { adminUserIdentity } from '../../src/tools/cli/commands/verify/admin-pod.ts';
import { supportedReleases } from '../../src/machines/openstack/upgrade/releases.ts';
import { hostileValues, randomUnicodeValues } from './hostile-values.ts';
import { FakeKeystoneServer } from '../programs/fake-keystone.ts';
import { pythonPathForRelease } from '../programs/package-options.ts';
import { runSubprocess } from '../programs/subprocess.ts';

/** Prints the password that openstacksdk reads for each clouds.yaml entry, and a token for the last entry. */
const program = `import json, sys
from openstack.config import OpenStackConfig
from openstack.connection import Connection

clouds = [OpenStackConfig(config_files=[path]).get_one(name) for name, path in json.load(sys.stdin)]
passwords = [each.config['auth']['password'] for each in clouds]
json.dump([passwords, Connection(config=clouds[-1]).authorize()], sys.stdout)
`;

const folder = mkdtempSync(join(tmpdir(), 'clouds-'));
afterAll(() => rmSync(folder, { recursive: true }));

it.each(Object.keys(supportedReleases))(
  'the %s client reads any password and any cloud name from clouds.yaml and authenticates',
  async (release) => {
    const values = [
      ...hostileValues.map(({ value }) => value),
      ...randomUnicodeValues,
      `'; -- "\\' \\" $x %(y)s {0} # ü 😀 \t\``,
    ];
    // Leave the empty string out of the test passwords, because the operator rejects empty passwords.
    const passwords = values.filter((value) => value !== '' && value.isWellFormed());
    const names = ['cloud', 'no', 'null', '12', '1.5', '1e3', '0x1f', '0o7', '2001-12-14'];
    const keystone = await new FakeKeystoneServer().start();
    keystone.bootstrap(passwords.at(-1) ?? '', 'http://keystone/v3', 'RegionOne');
    const auth_url = `http://${keystone.address}/v3`;
    const files = passwords.map((password, index) => {
      const [name = ''] = names.slice(index % names.length);
      const path = join(folder, `${index}.yaml`);
      writeFileSync(
        path,
        renderCloudsYaml(name, { auth: { auth_url, ...adminUserIdentity, password }, identity_api_version: 3 }),
      );
      return [name, path];
    });
    const { stdout, stderr } = await runSubprocess(
      [pythonPathForRelease(release), '-c', program],
      JSON.stringify(files),
    );
    await keystone.stop();
    expect(stdout, stderr).not.toBe('');
    expect(JSON.parse(stdout)).toEqual([passwords, 'admin']);
  },
);
