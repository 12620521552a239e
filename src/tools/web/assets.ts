import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Express, Request, Response } from 'express';
import { diagramCss } from '../diagram/style.ts';
import { logoSvg } from './pages/logo.ts';
import type { AssetPaths } from './pages/page.ts';
import { sendTextResponse } from './send.ts';
import { themeCss } from '../markup/theme.ts';

interface WebAsset {
  readonly name: string;
  readonly type: string;
  readonly text: string;
}

/** Reads a file that `npm run generate` has bundled. */
export function readGeneratedFile(name: string): string {
  // In a build, `import.meta.dirname` is the directory of the bundle.
  return readFileSync(join(import.meta.dirname, 'generated', name), 'utf8');
}

/** Returns every static file that all pages load. */
export function loadWebAssets(): Record<keyof AssetPaths, WebAsset> {
  return {
    style: { name: 'style.css', type: 'text/css', text: themeCss + diagramCss + readGeneratedFile('client.css') },
    script: { name: 'client.js', type: 'text/javascript', text: readGeneratedFile('client.js') },
    logo: { name: 'logo.svg', type: 'image/svg+xml', text: logoSvg },
  };
}

/** Serves a static file under a content-hashed path, so that browsers can cache it indefinitely. Returns that path. */
export function mountAsset(app: Express, { name, type, text }: WebAsset): string {
  const path = `/assets/${createHash('sha256').update(text).digest('hex').slice(0, 12)}/${name}`;
  app.get(path, (request: Request, response: Response) => {
    response.set('Cache-Control', 'public, max-age=31536000, immutable');
    return sendTextResponse(request, response, type, text);
  });
  return path;
}

export function mountAssets(app: Express): AssetPaths {
  const { style, script, logo } = loadWebAssets();
  return { style: mountAsset(app, style), script: mountAsset(app, script), logo: mountAsset(app, logo) };
}
