import { expect, it } from 'vitest';
import { acceptedBrokerUrls, unusableBrokerUrls } from '../support/broker-urls.ts';
import { oldestAndNewestRelease, pythonPathForRelease } from '../programs/package-options.ts';
import { runSubprocess } from '../programs/subprocess.ts';

/** Prints each URL for which kombu gets the same credentials, hosts and virtual host as oslo.messaging has parsed. */
const printUsableUrls = `import sys, kombu
from oslo_config import cfg
from oslo_messaging import TransportURL
from oslo_messaging._drivers.impl_rabbit import Connection

def is_usable(url, host):
    try:
        used = kombu.Connection(Connection.__new__(Connection)._transform_transport_url(url, host))
    except (TypeError, ValueError):
        return False
    expected = (host.username, host.password, host.hostname, url.virtual_host or "/")
    return (used.userid, used.password, used.hostname, used.virtual_host) == expected

for text in sys.argv[1:]:
    url = TransportURL.parse(cfg.ConfigOpts(), text)
    if all(is_usable(url, host) for host in url.hosts):
        print(text)
`;

it.each(oldestAndNewestRelease)(
  'oslo.messaging of %s can use the accepted broker URLs, and none of the rejected ones',
  async (release) => {
    const urls = [...acceptedBrokerUrls, ...unusableBrokerUrls];
    const { stdout, stderr } = await runSubprocess([pythonPathForRelease(release), '-c', printUsableUrls, ...urls]);
    expect(stdout.trim().split('\n'), stderr).toEqual(acceptedBrokerUrls);
  },
);
