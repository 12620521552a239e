import { asset } from '../engine/asset.ts';

const keystoneClient = asset(import.meta.url, 'scripts/keystone_client.py');

/** Returns a self-contained program, in which `keystone_client.py` replaces the script's import of that module. */
export function withKeystoneClient(script: string): string {
  return keystoneClient + script.replace(/^from keystone_client import .*\n/m, '');
}
