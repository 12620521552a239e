/**
 * A script for a readiness probe: it fails, and says why, where the volume at `path` is nearly full. Whoever has no other
 * address goes on using a server that is not ready, so this is told while there is still time, and takes nothing away.
 */
export function diskSpaceProbeScript(path: string): string {
  return `set -- $(df -Pk ${path} | tail -n 1)
if [ "$4" -lt $(($2 / 20)) ] && [ "$4" -lt 1048576 ]; then
  echo "The data volume is nearly full: $(($4 / 1024)) of $(($2 / 1024)) MiB are free. Increase spec.storage.size."
  exit 1
fi
`;
}
