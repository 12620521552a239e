// @module-tag data-safety
import { useDeploymentFixture } from '../support/fixture.ts';
import { controlPlaneNamespace as namespace } from '../support/minimal-control-plane.ts';
import { describe, expect, it } from 'vitest';
import { isInNightlySample } from '../../support/tier.ts';
import { outside } from '../guest/cloud.ts';
import { expectPassingChecks } from '../smoke/monitor.ts';
import { bootGuest, createFloatingIP, createRoutedNetwork, ensureSiteCloud, type SiteCloud } from './cloud.ts';
import { describeServiceSettings } from './service-settings.ts';
import { describeDns } from './dns.ts';
import { describeLifecycle } from './lifecycle.ts';
import { describeLoadBalancers } from './load-balancers.ts';
import { describeObjectStorage } from './object-storage.ts';
import { describeNodeSettings } from './node-settings.ts';

let cloud: SiteCloud;
useDeploymentFixture([namespace], async () => (cloud = await ensureSiteCloud()));

describe('A site', () => {
  it('passes the checks of the monitor, including those of Designate and Octavia', async () => {
    await expectPassingChecks({ designate: 'catalog read write', octavia: 'catalog read write' });
  });

  it('serves the instance of a member through a floating IP', async () => {
    const { portID } = await bootGuest(cloud, await createRoutedNetwork(cloud));
    const { address } = await createFloatingIP(cloud, portID);
    expect(await outside('curl -s --noproxy "*" -m 5 --retry 12 --retry-all-errors "http://$1/"', address)).toBe(
      'I am a server\n',
    );
  });
});

if (isInNightlySample('service settings')) describeServiceSettings(() => cloud);
if (isInNightlySample('load balancers')) describeLoadBalancers(() => cloud);
describeObjectStorage(() => cloud);
if (isInNightlySample('DNS')) describeDns(() => cloud);
if (isInNightlySample('node settings')) describeNodeSettings(() => cloud);
describeLifecycle(() => cloud);
