"""Limits the pause between two connection attempts of the OVSDB client to one second. Source: `ovs/reconnect.py`.

Neutron tries the members of the northbound cluster sequentially until it finds the leader. During an election, the pause
grows to 8 s, so writes would be blocked for up to 24 s after the election. The patch leaves `max_backoff` unchanged,
because that value also limits how long a busy server may take to accept a connection.
"""

from ovs.reconnect import Reconnect

Reconnect.Backoff.deadline = staticmethod(lambda fsm, _now: fsm.state_entered + min(fsm.backoff, 1000))
