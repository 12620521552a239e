import { asset, withPythonModules } from '../../engine/asset.ts';
import { pagingModule } from './paging-script.ts';

const keystoneClient = asset(import.meta.url, '../../../pods/keystone_client.py');

/**
 * Returns a self-contained Python script: the modules `paging` and `keystone_client`, followed by `script` without its
 * imports of them.
 */
export function withKeystoneClient(script: string): string {
  return withPythonModules(pagingModule, withPythonModules({ keystone_client: keystoneClient }, script));
}
