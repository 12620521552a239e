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

/** Returns every static file that a page loads. `folder` holds the generated script and style sheet. */
export function loadWebAssets(folder: string): Record<keyof AssetPaths, WebAsset> {
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
  return {
    style: { name: 'style.css', type: 'text/css', text: themeCss + diagramCss + read('client.css') },
    script: { name: 'client.js', type: 'text/javascript', text: read('client.js') },
    logo: { name: 'logo.svg', type: 'image/svg+xml', text: logoSvg },
  };
}

/** Serves the static files under content-hashed paths, so that browsers can cache them indefinitely. */
export function mountAssets(app: Express, folder: string): AssetPaths {
  const serve = ({ name, type, text }: WebAsset): string => {
    const path = `/assets/${createHash('sha256').update(text).digest('hex').slice(0, 12)}/${name}`;
    app.get(path, (request: Request, response: Response) => {
      response.set('Cache-Control', 'public, max-age=31536000, immutable');
      return sendTextResponse(request, response, type, text);
    });
    return path;
  };
  const { style, script, logo } = loadWebAssets(folder);
  return { style: serve(style), script: serve(script), logo: serve(logo) };
}
