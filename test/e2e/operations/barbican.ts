import { beforeAll, describe, expect, it } from 'vitest';
import { api, apiText, cloudName, namespace } from '../guest/cloud.ts';
import { readSecretData, runSqlAsRoot } from '../support/cluster.ts';
import { kubectl } from '../support/kubectl.ts';
import { rotateAndWait, waitForReadyCondition } from '../services/optional-service.ts';

const kekSecret = `${cloudName}-barbican-kek`;
const payload = 'correct horse battery staple';
const runSql = (statement: string) =>
  runSqlAsRoot(namespace, `${cloudName}-mariadb-0`, `USE ${cloudName}_barbican__barbican; ${statement}`);
const patchKekSecret = (patch: object) =>
  kubectl(['patch', '-n', namespace, `secret/${kekSecret}`, '--type=merge', '-p', JSON.stringify(patch)]);

describe('Barbican', () => {
  let secretPath: string;
  const readPayload = () => apiText('keyManager', `${secretPath}/payload`);

  beforeAll(async () => {
    const body = { payload, payload_content_type: 'text/plain' };
    const { secret_ref: url } = await api<{ secret_ref: string }>('keyManager', 'POST', '/secrets', body);
    secretPath = url.slice(url.indexOf('/secrets/'));
  });

  it('returns a stored secret after a rotation of the key encryption key', async () => {
    const before = await readSecretData(namespace, kekSecret);
    await rotateAndWait('barbican', 'kek');
    const { kek, ...others } = await readSecretData(namespace, kekSecret);
    expect(others).toEqual({ 'retired-kek': before['kek'] });
    const { 'barbican.conf': config } = await readSecretData(namespace, `${cloudName}-barbican-config`);
    expect(config?.match(/^kek = .*$/gm)).toEqual([`kek = ${kek}`]);
    expect(await readPayload()).toBe(payload);
  });

  it('is not Ready if a restored database needs an earlier key, and recovers with that key as old-kek', async () => {
    const backup = await runSql(
      `SELECT CONCAT('UPDATE kek_data SET plugin_meta = ', QUOTE(plugin_meta), ' WHERE id = ', QUOTE(id), ';') FROM kek_data`,
    );
    await rotateAndWait('barbican', 'kek');
    await runSql(backup);
    const ready = await waitForReadyCondition('barbican', ({ reason }) => reason === 'CrashLoopBackOff');
    // The project of the monitor also has a key. The message names the first project.
    const project = await runSql('SELECT MIN(p.external_id) FROM projects p JOIN kek_data k ON k.project_id = p.id');
    console.log(ready.message);
    expect(ready).toMatchObject({
      status: 'False',
      message: expect.stringMatching(`project ${project.trim()}\\..*old-kek`),
    });

    const { 'retired-kek': retired } = await readSecretData(namespace, kekSecret);
    await patchKekSecret({ stringData: { 'old-kek': retired } });
    await waitForReadyCondition('barbican');
    expect(await readSecretData(namespace, kekSecret)).not.toHaveProperty('old-kek');
    expect(await readPayload()).toBe(payload);
  });
});
