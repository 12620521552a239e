import type { KindDefinition } from '../src/machines/engine/kind.ts';
import { isOpenStackService } from '../src/machines/openstack/service/service-descriptor.ts';

/** Returns the text of docs/reference/image-requirements.md with its table of OpenStack API images regenerated. */
export function updateApiImageTable(page: string, kinds: readonly KindDefinition[]): string {
  const rows = kinds.filter(isOpenStackService).map(({ type, plan, service }) => {
    return `| ${type.kind} | \`${service.image}\` | ${service.uid} | ${plan.api?.port} | \`${service.wsgiModule}\` |\n`;
  });
  const header = '| Service | API image | UID and GID | Port | WSGI module |\n| --- | --- | --- | --- | --- |\n';
  return page.replace(/(<!-- prettier-ignore-start -->\n).*?(<!--)/s, `$1${header}${rows.join('')}$2`);
}
