import { asset, withPythonModules } from '../../engine/asset.ts';

const keystoneClient = asset(import.meta.url, 'scripts/keystone_client.py');

/**
 * Returns a self-contained Python script: the source of `keystone_client.py`, followed by `script` without its import
 * of that module.
 */
export function withKeystoneClient(script: string): string {
  return withPythonModules({ keystone_client: keystoneClient }, script);
}
