import { parts, type Defect } from './defect.ts';
import { ofServices } from './of-services.ts';

export const defects: readonly Defect[] = [
  {
    name: 'a Pod is an image, variables and ports',
    wrong: 'Without a command or a config.json the entry point of a Kolla image ends at once.',
    in: `${parts}/pods/pod-spec.ts`,
    changes: [['    command: [...program.command],\n', '']],
    seenBy: [
      `${parts}/pods/pod-spec.test.ts`,
      'a Pod of our own',
      'runs a command of ours: the entry point of the image ends for want of its config.json',
    ],
  },
  {
    name: 'Kolla is not told how to take its configuration',
    wrong: 'Without KOLLA_CONFIG_STRATEGY kolla_start ends before the program begins.',
    in: `${parts}/pods/kolla-pod.ts`,
    changes: [["{ KOLLA_CONFIG_STRATEGY: 'COPY_ALWAYS', ...program.env }", '{ ...program.env }']],
    seenBy: [
      `${parts}/pods/kolla-pod.test.ts`,
      'a Pod in Kolla mode',
      'starts by kolla_start, which copies its configuration each time',
    ],
  },
  {
    name: 'the root password is a variable',
    wrong:
      'MYSQL_ROOT_PASSWORD is read by another image; here root has no password, or keeps the one of the first day.',
    in: 'src/machines/mariadb.ts',
    changes: [
      [
        '                    ports: { mysql: 3306 },\n                    mounts: [',
        "                    env: { MYSQL_ROOT_PASSWORD: { secret: childName(scope, 'root-password'), key: 'password' } },\n                    ports: { mysql: 3306 },\n                    mounts: [",
      ],
      [' --init-file=/etc/mariadb/init.sql', ''],
    ],
    seenBy: [
      'src/machines/mariadb.test.ts',
      'the start of MariaDB',
      'sets the password of root each time: the image takes none from the environment',
    ],
  },
  {
    name: 'several database servers behind one name',
    wrong: 'replicas above 1 of one StatefulSet without Galera are servers that know nothing of each other.',
    in: 'src/machines/parts/spec.ts',
    changes: [['rule: `self.${by} || !has(self.replicas) || self.replicas <= 1`,', "rule: 'true',"]],
    seenBy: ['test/scenarios/refusals.test.ts', 'MariaDB › refuses replicas: 3'],
  },
  {
    name: 'two members of a cluster are replaced at once',
    wrong: 'Of three servers that know each other one alone answers nobody.',
    in: `${parts}/pods/members.ts`,
    changes: [
      ['|| away.length > 1) return undefined;', ') return undefined;'],
      ['  if (away.length === 1) return old.find((pod) => pod === away[0] && !isUnheard(pod));\n', ''],
    ],
    seenBy: [
      'src/machines/galera.test.ts',
      'A Galera cluster',
      'replaces one member at a time, and none while another is away',
    ],
  },
  {
    name: 'new volumes of all members are taken for copies',
    wrong: 'When every volume is lost, there is nobody to copy from, and the cloud goes on with an empty database.',
    in: `${parts}/data/copies.ts`,
    changes: [['if (!isThere || !hasAnswered(scope, part, one))', 'if (!hasAnswered(scope, part, one))']],
    seenBy: [
      'src/machines/galera.test.ts',
      'A Galera cluster',
      'loses one volume after the other without a question, and asks when all are gone',
    ],
  },
  {
    name: 'several databases of OVN without a cluster',
    wrong: 'Members that were never joined each have networks of their own.',
    in: 'src/machines/ovnnetwork.ts',
    changes: [
      [
        "rule: 'self.enableRaftClustering || (self.northboundDBReplicas <= 1 && self.southboundDBReplicas <= 1)',",
        "rule: 'true',",
      ],
    ],
    seenBy: ['test/scenarios/refusals.test.ts', 'OVNNetwork › refuses northboundDBReplicas: 3'],
  },
  {
    name: 'Ready is said of what was there before the change',
    wrong: 'The counts of a StatefulSet are believed although its controller has not seen the new spec yet.',
    in: `${parts}/pods/rollout.ts`,
    changes: [['complete: seen && updatedReplicas', 'complete: updatedReplicas']],
    seenBy: [`${parts}/pods/stateful-set.test.ts`, 'a StatefulSet', 'is not complete where the change is not seen yet'],
  },
  {
    name: 'what was made is never changed',
    wrong: 'An object that exists is left as it is: another image, size or configuration is never rolled out.',
    in: `${parts}/applied.ts`,
    changes: [['  if (!isLast) return { by, ...judged, due };', '  if (!isLast) return { by, ...judged };']],
    seenBy: [
      `${parts}/pods/stateful-set.test.ts`,
      'a StatefulSet',
      'is applied again where what is wanted has changed: image, replicas or configuration',
    ],
  },
  {
    name: 'what is made has no controller',
    wrong: 'A plain owner reference wakes nobody when the child changes, and lets another controller take it.',
    in: 'src/machines/engine/ownership.ts',
    changes: [['        controller: true,\n        blockOwnerDeletion: true,\n', '']],
    seenBy: [
      'src/machines/engine/ownership.test.ts',
      'what is made for a resource',
      'is controlled by it: it goes with it, wakes it when it changes, and can be nobody else’s',
    ],
  },
  {
    name: 'the user of RabbitMQ is made by variables',
    wrong: 'RABBITMQ_DEFAULT_PASS counts on an empty database only: a new password locks every service out.',
    in: 'src/machines/rabbitmq.ts',
    changes: [
      ["        'load_definitions = /etc/rabbitmq/definitions.json',\n", ''],
      [
        "    RABBITMQ_LOGS: '-',\n",
        "    RABBITMQ_LOGS: '-',\n    RABBITMQ_DEFAULT_USER: { secret: credentialsOf(scope.name), key: 'username' },\n    RABBITMQ_DEFAULT_PASS: { secret: credentialsOf(scope.name), key: 'password' },\n",
      ],
    ],
    seenBy: [
      'src/machines/rabbitmq.test.ts',
      'the Pod of RabbitMQ',
      'gives its user the password of the Secret at each start: from the environment it is taken once',
    ],
  },
  {
    name: 'a user that exists keeps its password',
    wrong: 'CREATE USER IF NOT EXISTS without ALTER USER loses every rotation.',
    in: `${parts}/data/database.ts`,
    changes: [["    `';\\nALTER USER ${account} IDENTIFIED BY '`,\n    database.password('sql'),\n", '']],
    seenBy: [
      `${parts}/data/database.test.ts`,
      'connection and SQL',
      'hold the password in the form that its place needs',
    ],
  },
  {
    name: 'a Job that exists has done its work',
    wrong: 'A Job of a fixed name is never run again, whatever it stood for.',
    in: `${parts}/pods/job.ts`,
    changes: [
      [
        '  const holds = recorded !== undefined && !isOvertaken(recorded) && changed(recorded).length === 0;',
        '  const holds = recorded !== undefined;',
      ],
    ],
    seenBy: [
      `${parts}/pods/job.test.ts`,
      'a Job whose key changed',
      'is lost, and run again when nothing of it is there',
    ],
  },
  {
    name: 'a failed Job blocks its name for ever',
    wrong: 'A Job that failed is neither replaced nor retried.',
    in: `${parts}/pods/job-failure.ts`,
    changes: [
      [
        '  return scope.now >= retryAt ? { ...base, ...replaced(live, `try ${attempt + 1}`) } : { ...base, wakeAt: retryAt };',
        '  return base;',
      ],
    ],
    seenBy: [`${parts}/pods/job-failure.test.ts`, 'a Job that failed', 'is replaced 10 s after failure 1, not earlier'],
  },
  ...ofServices,
];
