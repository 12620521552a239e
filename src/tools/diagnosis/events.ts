import * as z from 'zod';
import type { KubeEvent } from '../../kube/object.ts';

/** The displayed fields of an events.k8s.io/v1 Event. */
export const EventSummary = z.object({
  at: z.string().describe('Time of the most recent occurrence'),
  type: z.enum(['Normal', 'Warning']),
  reason: z.string(),
  object: z.string().describe('Involved object, as Kind/name'),
  message: z.string().describe('Event message, truncated to 1,024 characters'),
  count: z.int().describe('Number of occurrences'),
  source: z.string().describe('Component that reported the Event'),
});
export type EventSummary = z.infer<typeof EventSummary>;

/** Converts Kubernetes Events to summaries, sorted newest first. */
export function summarizeEvents(events: readonly KubeEvent[]): EventSummary[] {
  return events
    .map((event): EventSummary => {
      const { regarding, series, metadata } = event;
      return {
        at:
          series?.lastObservedTime ??
          event.deprecatedLastTimestamp ??
          event.eventTime ??
          metadata.creationTimestamp ??
          '',
        type: event.type === 'Warning' ? 'Warning' : 'Normal',
        reason: event.reason ?? '',
        object: `${regarding?.kind ?? ''}/${regarding?.name ?? ''}`,
        message: event.note ?? '',
        count: series?.count ?? event.deprecatedCount ?? 1,
        source: event.reportingController || (event.deprecatedSource?.component ?? ''),
      };
    })
    .sort((a, b) => (a.at < b.at ? 1 : a.at > b.at ? -1 : 0));
}
