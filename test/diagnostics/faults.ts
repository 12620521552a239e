/** A fault that strikes one service of a cloud that was Ready, and what has to be said of it: written by hand. */
export interface FaultTestCase {
  /** As the sandbox is asked for it; `cordon` keeps new Pods off every node. */
  readonly fault: string;
  /** `INSTANCE-COMPONENT`: whose Pods it strikes. */
  readonly component: string;
  /** It strikes only what begins anew. */
  readonly trigger?: 'another Pod' | 'another image';
  /** The kind of the resource that suffers. */
  readonly kind: string;
  /** `Kind/name` of the object that is the cause, or how that begins. */
  readonly object: string;
  readonly reason: string;
  /** Data that every channel must include. By default, every channel must repeat the whole status message. */
  readonly expectedText?: string;
  /** Where its machine goes back to, since a step of it is to be done again: that is in the history, and no outage. */
  readonly fallbackState?: string;
  /** How long it lasts, where four minutes do not show it. */
  readonly durationMinutes?: number;
}

export const faultTestCases: readonly FaultTestCase[] = [
  {
    fault: 'pod-not-ready:COMPONENT',
    component: 'cloud-keystone-api',
    kind: 'Keystone',
    object: 'Pod/cloud-keystone-api-',
    reason: 'Degraded',
  },
  {
    fault: 'pod-crash:COMPONENT',
    component: 'cloud-nova-conductor',
    kind: 'Nova',
    object: 'Pod/cloud-nova-conductor-',
    reason: 'CrashLoopBackOff',
  },
  {
    fault: 'pod-oom:COMPONENT',
    component: 'cloud-glance-api',
    kind: 'Glance',
    object: 'Pod/cloud-glance-api-',
    reason: 'OOMKilled',
    expectedText: 'OOMKilled',
  },
  {
    fault: 'pod-evicted:COMPONENT',
    component: 'cloud-rabbitmq-server',
    kind: 'RabbitMQ',
    object: 'Pod/cloud-rabbitmq-0',
    reason: 'Unschedulable',
    expectedText: 'untolerated taint',
  },
  {
    fault: 'image-missing:COMPONENT',
    component: 'cloud-placement-api',
    trigger: 'another Pod',
    kind: 'Placement',
    object: 'Pod/cloud-placement-api-',
    reason: 'ImagePullBackOff',
    expectedText: 'quay.io/openstack.kolla/placement-api',
  },
  {
    fault: 'cordon',
    component: 'cloud-mariadb-server',
    trigger: 'another Pod',
    kind: 'MariaDB',
    object: 'Pod/cloud-mariadb-0',
    reason: 'Unschedulable',
    expectedText: 'unschedulable',
  },
  {
    fault: 'node-lost:NODE',
    component: 'cloud-mariadb-server',
    kind: 'MariaDB',
    object: 'Pod/cloud-mariadb-0',
    reason: 'PodStuckTerminating',
  },
  {
    fault: 'volume-lost:data-cloud-rabbitmq-0',
    component: 'cloud-rabbitmq-server',
    kind: 'RabbitMQ',
    object: 'PersistentVolumeClaim/data-cloud-rabbitmq-0',
    reason: 'VolumeLost',
    fallbackState: 'SecretsReady',
  },
  {
    fault: 'quota-exceeded',
    component: 'cloud-keystone-api',
    trigger: 'another Pod',
    kind: 'Keystone',
    object: 'Deployment/cloud-keystone-api',
    reason: 'FailedCreate',
    expectedText: 'exceeded quota',
  },
  {
    fault: 'webhook-dead',
    component: 'cloud-memcached-server',
    trigger: 'another Pod',
    kind: 'Memcached',
    object: 'Deployment/cloud-memcached',
    reason: 'FailedCreate',
    expectedText: 'failed calling webhook',
  },
  {
    fault: 'job-fail:cloud-placement-db-sync',
    component: 'cloud-placement-api',
    trigger: 'another image',
    kind: 'Placement',
    object: 'Job/cloud-placement-db-sync',
    reason: 'JobFailed',
    fallbackState: 'DBCreated',
  },
  {
    fault: 'job-hang:cloud-glance-db-sync',
    component: 'cloud-glance-api',
    trigger: 'another image',
    kind: 'Glance',
    object: 'Job/cloud-glance-db-sync',
    reason: 'JobSlow',
    fallbackState: 'DBCreated',
    durationMinutes: 12,
  },
];

/** What the operator itself suffers from, and nobody who uses the cloud: no outage, no Event, no warning about a resource. */
export const operatorOnlyFaults: readonly string[] = [
  'slow',
  'api-409',
  'api-410',
  'api-429',
  'api-500',
  'api-timeout-before',
  'api-timeout-after',
  'watch-stop',
  'watch-drop',
  'watch-repeat',
];
