import type { ManagedResource } from '../../../engine/managed-resource.ts';
import { findUnreadyPod, listComponentPods } from '../../../resources/pods/pods.ts';
import { withReport } from '../../../resources/refinement.ts';

/** Matches the name of the metric that `readiness_probe.sh` prints during an alarm. */
const alarmMetric = /\brabbitmq_alarms_[a-z_]+(?= 1)/;

/**
 * Reports a broker as unavailable during a memory or disk alarm. An alarm on one member blocks the publishers of all
 * members: https://www.rabbitmq.com/docs/alarms
 */
export function withAlarmCheck<Spec>(statefulSet: ManagedResource<Spec>): ManagedResource<Spec> {
  return withReport(statefulSet, (scope, { health }) => {
    const pod = health === 'progressing' ? findUnreadyPod(listComponentPods(scope, statefulSet.id)) : undefined;
    if (pod?.uid === undefined) return undefined;
    const metric = alarmMetric.exec(scope.lookup.diagnosis(pod.uid) ?? '')?.[0];
    if (metric === undefined) return undefined;
    const { involvedObject } = pod;
    const message = `Pod/${involvedObject.name} has a resource alarm (${metric}), so all RabbitMQ members block their publishers`;
    return { reason: 'ResourceAlarm', message, involvedObject, impact: { available: false, isTolerated: false } };
  });
}
