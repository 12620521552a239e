import type { Runbook } from '../../engine/status/runbook-entry.ts';

const docsPage = 'operate/monitoring.md#failed-checks';
const serviceLogsCommand = 'kubectl openstack logs -n $NS $OBJECT';
const shell = 'kubectl openstack shell -n $NS -- openstack';

const repairAdvice = {
  description:
    'An endpoint, user or role that the operator created in Keystone is missing or has changed. The operator reruns the registration Job of the service, at most three times in 24 hours. To request another run, set the annotation `openstack.k8s.io/repair`.',
  commands: [
    `${shell} endpoint list`,
    'kubectl -n $NS annotate --overwrite $OBJECT openstack.k8s.io/repair=request-$(date +%s)',
  ],
  docsPage,
};

/** Troubleshooting advice for the findings of the monitor. */
export const monitorRunbook: Runbook = {
  CheckFailed: {
    description:
      'A request of the monitor keeps failing, so the same request probably fails for users. The condition message quotes the response. Check the logs of the service.',
    commands: [serviceLogsCommand],
    docsPage,
  },
  DatabaseReadOnly: {
    requiresUserAction: true,
    description:
      'The database rejects writes because `read_only` is set. Find out who set it and why. Then run `SET GLOBAL read_only = 0` on the server. In a Galera cluster, do this on each member.',
    commands: [
      "kubectl -n $NS exec statefulset/$NAME -- mariadb --defaults-file=/etc/mariadb/admin.cnf -e 'SELECT @@hostname, @@read_only'",
    ],
    docsPage,
  },
  BrokerAlarm: {
    requiresUserAction: true,
    description:
      'A RabbitMQ server is low on memory or disk space. An alarm on one server blocks the publishers on all servers. Raise the memory limit, expand the volume, or delete a queue that has no consumer.',
    commands: ['kubectl -n $NS exec statefulset/$NAME -- rabbitmq-diagnostics alarms'],
    docsPage,
  },
  AccountDisabled: {
    requiresUserAction: true,
    description:
      'A user, service or endpoint that the operator created is disabled in Keystone. The operator does not enable it, because an administrator may have disabled it on purpose. If its password has leaked, rotate the password after you enable the user.',
    commands: [`${shell} user set --enable USER`],
    docsPage,
  },
  EndpointMissing: repairAdvice,
  CatalogDrifted: repairAdvice,
  ServicesDown: {
    description:
      'A process of the service, such as a scheduler or a conductor, has stopped sending heartbeats. Check its log. If the process hangs, delete its Pod.',
    commands: [serviceLogsCommand],
    docsPage,
  },
  OVNNotSynced: {
    description:
      'A network change does not reach the nodes, so new ports do not work. Check the logs of ovn-northd and ovn-controller. If a process hangs, delete its Pod.',
    commands: ['kubectl -n $NS logs -l app.kubernetes.io/component=northd --prefix --tail=50'],
    docsPage,
  },
  MonitorNotReporting: {
    description:
      'The monitor has no complete result, so the status describes only the Pods. Check the Pod of the monitor, and the Job that creates its account.',
    commands: ["kubectl -n $NS get pods -l 'app.kubernetes.io/component in (monitor,monitor-account)'"],
    docsPage,
  },
};
