import type { clusterFaults } from '../../src/tools/sandbox/faults/cluster-faults.ts';
import type { FaultName } from '../../src/tools/sandbox/faults/fault-spec.ts';
import type { PodFaultName } from '../../src/tools/sandbox/faults/pod-faults.ts';

/**
 * A test case that injects a fault into one service of a Ready control plane. It includes the diagnosis that the
 * operator must report, written by hand.
 */
export interface FaultTestCase {
  /** The name of the fault in the catalog. */
  readonly fault: PodFaultName | keyof typeof clusterFaults;
  /** The target of the fault. Defaults to `component` for a fault of Pods, and to its node for a fault of a node. */
  readonly target?: string;
  /** Selects the affected Pods, in the form `INSTANCE-COMPONENT`. */
  readonly component: string;
  /** Set if the fault affects only new Pods. The test triggers it by deleting the Pods or by changing the image. */
  readonly trigger?: 'delete-pods' | 'change-image';
  /** The kind of the affected custom resource. */
  readonly kind: string;
  /** The object that the diagnosis must name as the cause, as `Kind/name` or a prefix of that. */
  readonly object: string;
  readonly reason: string;
  /** A pattern for the object and the reason in the history, if another object causes the fault. */
  readonly rootCause?: string;
  /**
   * Text that every diagnostic output, such as `kubectl get` or the web UI, must include. Defaults to the whole status
   * message.
   */
  readonly expectedText?: string;
  /** How long the fault lasts. Defaults to 4 minutes. */
  readonly durationMinutes?: number;
}

export const faultTestCases: readonly FaultTestCase[] = [
  {
    fault: 'pod-not-ready',
    component: 'cloud-keystone-api',
    kind: 'Keystone',
    object: 'Pod/cloud-keystone-api-',
    reason: 'Degraded',
  },
  {
    fault: 'pod-crash',
    component: 'cloud-nova-conductor',
    kind: 'Nova',
    object: 'Pod/cloud-nova-conductor-',
    reason: 'CrashLoopBackOff',
  },
  {
    fault: 'pod-oom',
    component: 'cloud-glance-api',
    kind: 'Glance',
    object: 'Pod/cloud-glance-api-',
    reason: 'OOMKilled',
    expectedText: 'OOMKilled',
  },
  {
    fault: 'pod-evicted',
    component: 'cloud-rabbitmq-server',
    kind: 'RabbitMQ',
    object: 'Pod/cloud-rabbitmq-0',
    reason: 'Unschedulable',
    expectedText: 'untolerated taint',
  },
  {
    fault: 'image-missing',
    component: 'cloud-placement-api',
    trigger: 'delete-pods',
    kind: 'Placement',
    object: 'Pod/cloud-placement-api-',
    reason: 'ImagePullBackOff',
    expectedText: 'quay.io/openstack.kolla/placement-api',
  },
  {
    fault: 'nodes-cordoned',
    component: 'cloud-mariadb-server',
    trigger: 'delete-pods',
    kind: 'MariaDB',
    object: 'Pod/cloud-mariadb-0',
    reason: 'Unschedulable',
    expectedText: 'unschedulable',
  },
  {
    fault: 'node-lost',
    component: 'cloud-mariadb-server',
    kind: 'MariaDB',
    object: 'Pod/cloud-mariadb-0',
    reason: 'PodStuckTerminating',
    rootCause: '^Node/\\w+ NodeUnreachable$',
  },
  {
    fault: 'volume-lost',
    target: 'data-cloud-rabbitmq-0',
    component: 'cloud-rabbitmq-server',
    kind: 'RabbitMQ',
    object: 'PersistentVolumeClaim/data-cloud-rabbitmq-0',
    reason: 'VolumeLost',
  },
  {
    fault: 'quota-exceeded',
    component: 'cloud-keystone-api',
    trigger: 'delete-pods',
    kind: 'Keystone',
    object: 'Deployment/cloud-keystone-api',
    reason: 'FailedCreate',
    expectedText: 'exceeded quota',
  },
  {
    fault: 'webhook-dead',
    component: 'cloud-memcached-server',
    trigger: 'delete-pods',
    kind: 'Memcached',
    object: 'Deployment/cloud-memcached',
    reason: 'FailedCreate',
    expectedText: 'failed calling webhook',
  },
  {
    fault: 'job-fail',
    target: 'cloud-placement-db-sync',
    component: 'cloud-placement-api',
    trigger: 'change-image',
    kind: 'Placement',
    object: 'Job/cloud-placement-db-sync',
    reason: 'JobFailed',
  },
  {
    fault: 'job-hang',
    target: 'cloud-glance-db-sync',
    component: 'cloud-glance-api',
    trigger: 'change-image',
    kind: 'Glance',
    object: 'Job/cloud-glance-db-sync',
    reason: 'JobSlow',
    durationMinutes: 12,
  },
];

/**
 * Faults that affect the operator but not OpenStack users. They must cause no outage, Event or warning about a
 * resource. The faults of requests and watches do not reach an in-process client, so test/simulation covers them.
 */
export const operatorOnlyFaults: readonly FaultName[] = ['slow', 'api-410'];
