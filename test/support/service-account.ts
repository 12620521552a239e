import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { vi } from 'vitest';

/**
 * Sets the environment variables of a Pod, and writes its ServiceAccount files below `rootDir`. Returns the directory
 * of these files. `rootDir` also becomes the home directory. Call `vi.unstubAllEnvs` after the test.
 */
export async function stubServiceAccount(rootDir: string, host = '10.0.0.1', port = '443'): Promise<string> {
  vi.stubEnv('KUBECONFIG', undefined);
  vi.stubEnv('HOME', rootDir);
  vi.stubEnv('KUBERNETES_SERVICE_HOST', host);
  vi.stubEnv('KUBERNETES_SERVICE_PORT', port);
  const dir = join(rootDir, 'var/run/secrets/kubernetes.io/serviceaccount');
  await mkdir(dir, { recursive: true });
  for (const [name, text] of Object.entries({ 'ca.crt': 'CA', token: 'one\n', namespace: 'ns\n' }))
    await writeFile(join(dir, name), text);
  return dir;
}
