import { describe, expect, it } from 'vitest';
import { acceptedBrokerUrls, unusableBrokerUrls } from '../../../../test/support/broker-urls.ts';
import { TerminalError } from '../../../kube/errors.ts';
import { renderTemplate } from '../../../../test/support/secret-template.ts';

const render = (url: string) => renderTemplate([{ secret: 'mq', key: 'transport_url', encoding: 'broker' }], () => url);

describe('The URL of an external broker', () => {
  it.each(acceptedBrokerUrls)('is accepted as %s', (url) => {
    expect(render(url)).toBe(url);
  });

  it.each([
    ['has no port', 'rabbit://nova:hunter2@mq.example.org/nova'],
    ['has no port for the last host', 'rabbit://nova:hunter2@one:5672,nova:hunter2@two/nova'],
    ['has no credentials', 'rabbit://mq:5672/nova'],
    ['has no password', 'rabbit://nova@mq:5672/nova'],
    ['has no credentials for the second host', 'rabbit://nova:hunter2@one:5672,two:5672/nova'],
    ['has an IPv6 address', 'rabbit://nova:hunter2@[fd00::1]:5672/nova'],
    ['has a virtual host with an unescaped leading slash', 'rabbit://nova:hunter2@mq:5672//nova'],
    ...unusableBrokerUrls.map((url) => [`is ${url}`, url]),
  ])('is rejected without quoting the password when it %s', (_, url) => {
    expect(() => render(url)).toThrow(TerminalError);
    expect(() => render(url)).not.toThrow(/hunter2/);
  });
});
