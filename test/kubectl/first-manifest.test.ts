/** A newcomer starts the sandbox with a manifest, and corrects it with kubectl. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { useTemporaryFolder } from '../compatibility/baseline.ts';
import { startCommand } from './command.ts';

const file = join(useTemporaryFolder('first-manifest-'), 'cloud.json');

function save(kind: string, spec: object): void {
  writeFileSync(file, JSON.stringify({ apiVersion: 'openstack.k8s.io/v1alpha1', kind, metadata: { name: 'a' }, spec }));
}

it('removes a field that the user deletes from the file, and plans a cloud with an Ingress', async () => {
  save('MariaDB', { storage: { storageClassName: 'missing' } });
  const sandbox = startCommand(`node scripts/start-sandbox.ts --speed 10 --file ${file}`, { kubeconfig: '' });
  const target = { kubeconfig: await sandbox.waitFor(/(?<=KUBECONFIG=)\S+/) };
  await sandbox.waitFor(/MariaDB\/a .*StorageClass/);
  save('MariaDB', {});
  expect(await startCommand(`kubectl apply -f ${file}`, target).result).toMatchObject({ code: 0 });
  await sandbox.waitFor(/The resource is Ready/);

  save('OpenStackControlPlane', {
    ovnNetwork: {},
    endpoints: { public: { domains: ['example.org'], ingress: { secretName: 'tls' } } },
  });
  const { output } = await startCommand(`kubectl openstack plan -f ${file}`, target).result;
  expect(output).toContain('no default IngressClass');
});
