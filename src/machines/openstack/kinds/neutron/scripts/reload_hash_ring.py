"""Stops Neutron from caching its hash ring. Source: `neutron/common/ovn/hash_ring_manager.py`.

The ring assigns each OVN event to one API process. A cached ring would lose the events of a stopped process for up to
60 s. Neutron does not use the cache while it waits for its processes to start, so the patch makes that state permanent.
"""

from neutron.common.ovn.hash_ring_manager import HashRingManager

HashRingManager._wait_startup_before_caching = True
