#!/bin/sh -e
# Starts HAProxy. It resolves only fully qualified names, so haproxy.cfg appends the DNS search domain in $DOMAIN.
DOMAIN=$(awk '/^search/ {print $2}' /etc/resolv.conf)
export DOMAIN
haproxy -db -f /etc/haproxy/haproxy.cfg &
# SIGUSR1 triggers a soft stop, which lets open sessions finish. The trap interrupts the first wait.
trap 'kill -USR1 $!' TERM
wait $! || true
wait $!
