/**
 * Valid URLs for an external message broker. The operator must accept them. `upgrade-programs.test.ts` also tests them
 * against Nova's own code.
 */
export const acceptedBrokerUrls = [
  'rabbit://nova:pw@mq.example.org:5672/nova',
  'rabbit://nova:pw@10.0.0.1:5672',
  'rabbit://nova:pw@mq:5672//',
  'rabbit://nova:p%40s%2Fs:{x}@mq:5672/%2Fnova',
  'rabbit://nova:pw@mq:5671/nova?ssl=1',
  'rabbit://nova:pw@mq:5671?ssl=1&heartbeat_rate=3',
  'rabbit://nova:pw@mq-0:5671,nova:pw@mq-1:5672,other:pw2@mq-2:5673/nova?ssl=1',
];
