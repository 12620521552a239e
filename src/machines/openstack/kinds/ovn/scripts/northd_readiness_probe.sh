#!/bin/sh
# Passes if ovn-northd is active or on standby, and is connected to both databases.
ctl() { ovn-appctl -t /run/ovn/ovn-northd.ctl "$@"; }
ctl status | grep -Eq 'active|standby' && ctl nb-connection-status | grep -qx connected && ctl sb-connection-status | grep -qx connected
