#!/bin/sh
# Usage: watch_certificates COMMAND...
#
# Starts a background loop that runs the command after a certificate in $TLS_LISTENERS has changed, until the command
# succeeds. If it keeps failing, the loop stops the server, and the kubelet restarts the container with the new files.
# The exit code 75 does not count as a failure. Call this function from the shell that the server replaces.
# shellcheck disable=SC2086 # $certificates is a list.
watch_certificates() {
  # The kubelet replaces two consecutive dollar signs in a command with one.
  server=${$}
  certificates='' failures=0
  for listener in $TLS_LISTENERS; do certificates="$certificates ${listener##*:}/tls.crt"; done
  loaded=$(cat $certificates) || true
  # Each member of a cluster waits ten minutes longer than the previous one, so that they do not restart together.
  case $(uname -n) in
    *-[0-9]) max_failures=$((30 + 30 * $(uname -n | tail -c 2))) ;;
    *) max_failures=30 ;;
  esac
  # The loop must survive a killed child process.
  while sleep 20 || true; kill -0 "$server"; do
    mounted=$(cat $certificates) && [ "$mounted" != "$loaded" ] || continue
    if "$@"; then
      loaded=$mounted failures=0
    elif [ $? != 75 ] && [ $((failures += 1)) -ge "$max_failures" ]; then
      echo 'Restarting the container, because the server has not loaded its renewed certificate'
      kill "$server"
    fi
  done &
}
