# shellcheck shell=sh
# Usage: wait_for_servers SECONDS HOST:PORT...
# Waits until each server has accepted a TCP connection. After SECONDS, it logs the unreachable servers and succeeds, so
# that the program can report its own error or run without them.
wait_for_servers() {
  seconds=$1
  shift
  # The kernel discards SIGTERM if PID 1 has no handler.
  trap 'exit 143' TERM
  for server; do
    # The inner loop restarts after 5 s, because some network plugins drop packets instead of rejecting them. It starts
    # few processes, because all Pods of a restarted node wait here and compete with the servers for CPU time.
    # shellcheck disable=SC2016
    timeout "$seconds" bash -c 'until timeout 5 bash -c "until : <>/dev/tcp/${0/://}; do sleep 0.5; done"; do sleep 0.2; done' "$server" 2>/dev/null ||
      echo "$server accepted no connection within $seconds s. Check the server and the network policies." >&2 &
  done
  wait
  trap - TERM
}
