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

/** Returns every static file that a page loads. */
export function loadWebAssets(): Record<keyof AssetPaths, WebAsset> {
  // In the built operator, `import.meta.dirname` is the directory of the bundle.
  const read = (name: string): string => readFileSync(join(import.meta.dirname, 'generated', name), 'utf8');
  return {
    style: { name: 'style.css', type: 'text/css', text: themeCss + diagramCss + read('client.css') },
    script: { name: 'client.js', type: 'text/javascript', text: read('client.js') },
    logo: { name: 'logo.svg', type: 'image/svg+xml', text: logoSvg },
  };
}

/** Serves the static files under content-hashed paths, so that browsers can cache them indefinitely. */
export function mountAssets(app: Express): AssetPaths {
  const serve = ({ name, type, text }: WebAsset): string => {
    const path = `/assets/${createHash('sha256').update(text).digest('hex').slice(0, 12)}/${name}`;
    app.get(path, (request: Request, response: Response) => {
      response.set('Cache-Control', 'public, max-age=31536000, immutable');
      return sendTextResponse(request, response, type, text);
    });
    return path;
  };
  const { style, script, logo } = loadWebAssets();
  return { style: serve(style), script: serve(script), logo: serve(logo) };
}
