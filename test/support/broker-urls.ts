/**
 * Valid URLs for an external message broker. The operator must accept them. The tests in `test/configuration` also pass
 * them to Nova and to oslo.messaging.
 */
export const acceptedBrokerUrls = [
  'rabbit://nova:pw@mq.example.org:5672/nova',
  'rabbit://nova:pw@10.0.0.1:5672',
  'rabbit://nova:pw@mq:5672//',
  'rabbit://nova:p%40s%2B%3F%23%25s:{x}@mq:5672/%2Fnova',
  'rabbit://nova:pw@mq:5671/nova?ssl=1',
  'rabbit://nova:pw@mq:5671?ssl=1&heartbeat_rate=3',
  'rabbit://nova:pw@mq-0:5671,nova:pw@mq-1:5672,other:pw2@mq-2:5673/nova?ssl=1',
];

/** Correctly encoded URLs that oslo.messaging passes to kombu incorrectly. The operator must reject them. */
export const unusableBrokerUrls = [
  'rabbit://nova:hunter2%2Fx@mq:5672/nova',
  'rabbit://nova:pw@one:5672,no%2fva:hunter2@two:5672/nova',
  'rabbit://nova:hunter2@mq:5672/a%23b',
  'rabbit://nova:hunter2@mq:5672/a%3Fb=1',
];
