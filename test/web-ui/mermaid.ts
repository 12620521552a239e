import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { toolCacheDir } from '../support/tools.ts';

const version = '11.12.0';
const integrity = 'ZudVx73BwrMJfCFmSSJT84y6u5brEoV8DOItdHomNLz32uBjNrelm7mg95X7g+C6UoQH/W6mBLGDEDv73JdxBg==';

/**
 * Downloads and returns the Mermaid browser bundle. Only one test needs it, so the 60 MB package is not a dependency.
 */
export function loadMermaidBundle(): string {
  const cacheFolder = join(toolCacheDir, 'mermaid');
  const archive = join(cacheFolder, `mermaid-${version}.tgz`);
  mkdirSync(cacheFolder, { recursive: true });
  if (!existsSync(archive))
    execFileSync('npm', ['pack', `mermaid@${version}`, '--pack-destination', cacheFolder], { stdio: 'pipe' });
  const checksum = createHash('sha512').update(readFileSync(archive)).digest('base64');
  if (checksum !== integrity)
    throw new Error(`${archive} is not Mermaid ${version}: its SHA-512 is ${checksum}; remove it`);
  const tarArgs = ['-xzOf', archive, 'package/dist/mermaid.min.js'];
  return execFileSync('tar', tarArgs, { encoding: 'utf8', maxBuffer: 64 * 1024 * 1024 });
}
