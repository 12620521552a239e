import { sanitizeForTerminal } from '../../../../kube/sanitize.ts';
import { parseJobInputs } from '../../../../machines/engine/checkpoint.ts';
import type { KubeObject } from '../../../../kube/object.ts';
import { Annotation } from '../../../../machines/openstack/operator.ts';
import { auditJobId } from '../../../../machines/openstack/service/audit.ts';
import { isOpenStackService } from '../../../../machines/openstack/service/service-descriptor.ts';
import { UsageError } from '../../../../runtime/usage-error.ts';
import { ExitCode, outputOption, timeoutOption, toJson, type CommandDefinition } from '../../command.ts';
import { pluralize } from '../../format.ts';
import { annotateResource, loadResources, resourceDisplayName } from '../../resources.ts';
import { readJobResults } from './operations.ts';

/** One line in the log of an audit Job. */
interface Difference {
  readonly type: string;
  readonly id: string;
  readonly difference: string;
  readonly detail: string;
  readonly remedy: string;
  readonly dangerous: boolean;
}

export const auditCommand: CommandDefinition<{ timeout: number; output: 'text' | 'json' }> = {
  name: 'audit',
  summary: 'Compare the databases with the real instances, volumes, shares and images',
  description:
    'List the instances, volumes, shares and images that are missing, orphaned, moved or resized, each with its remedy. The audit releases the volumes that a restore has locked if they match their records, and updates the DataConsistent condition. ' +
    'The exit code is 2 if a difference needs a repair. Orphaned volumes, shares and images only waste space, and do not affect the exit code.\n\n' +
    'Requires permission to list and patch the custom resources, to list Jobs and to read Pod logs.',
  options: [timeoutOption, outputOption('text', 'json')],
  examples: { 'Audit the cloud': 'audit -n openstack' },
  async run(context, { timeout, output }) {
    const { cli } = context;
    const { all } = await loadResources(context, output);
    const services = all.filter(({ kind, cr }) => isOpenStackService(kind) && kind.service.hasAudit(cr.spec ?? {}));
    if (services.length === 0)
      throw new UsageError('This namespace has no service with instances, volumes, shares or images to audit.');
    const [request, deadline] = [new Date(cli.clock.now()).toISOString(), cli.clock.monotonic() + timeout];
    for (const service of services) await annotateResource(context, service, { [Annotation.audit]: request });
    const isRequested = ({ metadata }: KubeObject) =>
      parseJobInputs(metadata.annotations?.[Annotation.key])?.['request'] === request;
    const results = await Promise.all(
      services.map(({ summary }) =>
        readJobResults<Difference>(context, `${summary.name}-${auditJobId}`, deadline, isRequested),
      ),
    );
    const items = results.flat();
    const dangerous = items.filter((item) => item.dangerous).length;
    const total = `Audited ${services.map(resourceDisplayName).join(', ')}: ${pluralize(items.length, 'difference')}${dangerous > 0 ? `, ${dangerous} to repair` : ''}.\n`;
    cli.print(
      output === 'json' ? toJson({ items }) : sanitizeForTerminal(items.map(formatDifference).join('') + total),
    );
    return dangerous > 0 ? ExitCode.failing : ExitCode.success;
  },
};

function formatDifference({ type, id, difference, detail, remedy }: Difference): string {
  return `${difference.toUpperCase()} ${type} ${id}\n  ${detail}\n  Remedy: ${remedy}\n\n`;
}
