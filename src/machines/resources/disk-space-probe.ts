/**
 * Returns a readiness probe script that fails with a message if the volume at `path` has less than 5% and less than 1
 * GiB free. The failure is an early warning and causes no outage, because clients that have no other address keep using
 * an unready server.
 */
export function diskSpaceProbeScript(path: string): string {
  return `set -- $(df -Pk ${path} | tail -n 1)
if [ "$4" -lt $(($2 / 20)) ] && [ "$4" -lt 1048576 ]; then
  echo "The data volume is nearly full: $(($4 / 1024)) of $(($2 / 1024)) MiB are free. Increase spec.storage.size."
  exit 1
fi
`;
}
