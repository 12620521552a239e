import type { Request } from 'express';
import type { ResourceEvaluation } from '../../../../runtime/server/operator-view.ts';
import type { Authorizer } from '../../access/access.ts';
import type { listVisibleChildren, requireVisibleResource, WebContext } from '../../context.ts';
import type { ResourceDiagnosis } from '../../diagnosis.ts';
import type { TracedCause } from '../../../diagnosis/problems.ts';
import type { PageQuery } from '../page.ts';

/** The input of a tab of the resource page. The user's permission to view the resource has been checked. */
export interface ResourceTabContext extends ReturnType<typeof requireVisibleResource> {
  readonly context: WebContext;
  readonly authorizer: Authorizer;
  readonly request: Request;
  /** The state machine's evaluation of the resource, or an error message if the spec is invalid or a read failed. */
  readonly evaluation: ResourceEvaluation | string;
  readonly diagnosis: ResourceDiagnosis;
  readonly causes: readonly TracedCause[];
  /** `shown` has the owned objects that the user may list. `hidden` names the kinds that the user may not list. */
  readonly children: Awaited<ReturnType<typeof listVisibleChildren>>;
  readonly query: PageQuery;
  /** The path of this tab, without a query string. */
  readonly href: string;
}
