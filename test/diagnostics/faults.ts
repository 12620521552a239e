/** A fault that strikes one service of a cloud that was Ready, and what has to be said of it: written by hand. */
export interface Trouble {
  /** As the sandbox is asked for it; `cordon` keeps new Pods off every node. */
  readonly fault: string;
  /** `INSTANCE-COMPONENT`: whose Pods it strikes. */
  readonly component: string;
  /** It strikes only what begins anew. */
  readonly by?: 'another Pod' | 'another image';
  /** The kind of the resource that suffers. */
  readonly kind: string;
  /** `Kind/name` of the object that is the cause, or how that begins. */
  readonly object: string;
  readonly reason: string;
  /** Data that every channel must include. By default, every channel must repeat the whole status message. */
  readonly says?: string;
  /** Where its machine goes back to, since a step of it is to be done again: that is in the history, and no outage. */
  readonly backTo?: string;
  /** How long it lasts, where four minutes do not show it. */
  readonly minutes?: number;
}

export const troubles: readonly Trouble[] = [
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
    says: 'OOMKilled',
  },
  {
    fault: 'pod-evicted:COMPONENT',
    component: 'cloud-rabbitmq-server',
    kind: 'RabbitMQ',
    object: 'Pod/cloud-rabbitmq-0',
    reason: 'Unschedulable',
    says: 'untolerated taint',
  },
  {
    fault: 'image-missing:COMPONENT',
    component: 'cloud-placement-api',
    by: 'another Pod',
    kind: 'Placement',
    object: 'Pod/cloud-placement-api-',
    reason: 'ImagePullBackOff',
    says: 'quay.io/openstack.kolla/placement-api',
  },
  {
    fault: 'cordon',
    component: 'cloud-mariadb-server',
    by: 'another Pod',
    kind: 'MariaDB',
    object: 'Pod/cloud-mariadb-0',
    reason: 'Unschedulable',
    says: 'unschedulable',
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
    backTo: 'SecretsReady',
  },
  {
    fault: 'quota-exceeded',
    component: 'cloud-keystone-api',
    by: 'another Pod',
    kind: 'Keystone',
    object: 'Deployment/cloud-keystone-api',
    reason: 'FailedCreate',
    says: 'exceeded quota',
  },
  {
    fault: 'webhook-dead',
    component: 'cloud-memcached-server',
    by: 'another Pod',
    kind: 'Memcached',
    object: 'Deployment/cloud-memcached',
    reason: 'FailedCreate',
    says: 'failed calling webhook',
  },
  {
    fault: 'job-fail:cloud-placement-db-sync',
    component: 'cloud-placement-api',
    by: 'another image',
    kind: 'Placement',
    object: 'Job/cloud-placement-db-sync',
    reason: 'JobFailed',
    backTo: 'DBCreated',
  },
  {
    fault: 'job-hang:cloud-glance-db-sync',
    component: 'cloud-glance-api',
    by: 'another image',
    kind: 'Glance',
    object: 'Job/cloud-glance-db-sync',
    reason: 'JobSlow',
    backTo: 'DBCreated',
    minutes: 12,
  },
];

/** What the operator itself suffers from, and nobody who uses the cloud: no outage, no Event, no warning about a resource. */
export const harmless: readonly string[] = [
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
