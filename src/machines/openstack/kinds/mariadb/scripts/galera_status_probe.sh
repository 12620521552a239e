#!/bin/sh -e
# Fails with the status message of the Galera agent, unless that message is "Ready".
#
# The message is visible outside the Pod only through probe failure Events. After a burst of 25 Events for a Pod, the
# kubelet emits only one every 300 seconds. The probe therefore waits up to that long for a new message, instead of
# failing repeatedly with the same one.
file=/run/mysqld/state reported='' status='The Galera agent has not started yet' waited=0
[ ! -e "$file.probed" ] || read -r reported <"$file.probed" || true
while
  [ ! -e "$file" ] || read -r status <"$file" || true
  [ "$status" = "$reported" ] && [ $((waited += 1)) -le 300 ]
do sleep 1; done
[ "$status" = Ready ] || { echo "$status" | tee "$file.probed"; exit 1; }
: >"$file.probed"
