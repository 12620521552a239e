# shellcheck shell=bash
# Shared by .ci/run and .ci/nightly: runs named steps, records their time and test counts, and prints a summary.
# Logs are written to $CI_LOG_DIR, or to a temporary directory.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit
logs=${CI_LOG_DIR:-$(mktemp -d)}
mkdir -p "$logs"
export NO_COLOR=1 CI=${CI:-true}
# Hundreds of processes run the same TypeScript files. With this cache, Node.js strips and compiles each file once.
NODE_COMPILE_CACHE=$(mktemp -d)
export NODE_COMPILE_CACHE
describe_checkout() { git describe --always --dirty --exclude='*' 2>/dev/null || echo unknown-dirty; }
# describe_run COMMIT: prints the content of the file `run`, which identifies what a run tests.
describe_run() { echo "$1 $TEST_TIER $TEST_SEED"; }

# running_steps: prints the process IDs of the steps that write to the log directory. Each has its own process group.
running_steps() {
  local pid
  grep -lsx timeout /proc/[0-9]*/comm | cut -d/ -f3 | while read -r pid; do
    [[ $(readlink "/proc/$pid/fd/1") != "$(realpath "$logs")"/*.log ]] || echo "$pid"
  done
}
trap 'kill $(jobs -p) $(running_steps) 2>/dev/null; exit 130' INT TERM HUP

# start_run: discards the results of an earlier run in the log directory.
start_run() {
  rm -f "$logs"/{steps,elapsed,repeated,*.result}
  commit=$(describe_checkout)
  describe_run "$commit" >"$logs/run"
}

# resume_run: continues the run in the log directory, so that its passed steps are skipped. Starts a run if there is none.
# Exits with 2 if that run is still active, or can have tested something else.
resume_run() {
  if [ ! -f "$logs/run" ]; then start_run; return; fi
  commit=$(describe_checkout)
  local run pids
  run=$(describe_run "$commit")
  pids=$(running_steps | xargs)
  [ -z "$pids" ] || { echo "Steps of this run are still active. To stop them, run: kill $pids" >&2; exit 2; }
  if [ "$(<"$logs/run")" != "$run" ] || [[ $commit == *-dirty ]]; then
    echo "Cannot resume the run '$(<"$logs/run")' as '$run'. Use the same commit, tier and seed without local changes," \
      "or set CI_LOG_DIR to another directory." >&2
    exit 2
  fi
  [ ! -s "$logs/elapsed" ] || SECONDS=$(<"$logs/elapsed")
}

launcher=()
# lower_priority: makes the later steps of this subshell leave the CPU to the Pods. If the kernel groups processes by
# session (autogroup), a nice value has an effect only within a session. Each step therefore gets its own session.
lower_priority() {
  # shellcheck disable=SC2016
  launcher=(setsid --wait bash -c '[ ! -w /proc/self/autogroup ] || echo 12 >/proc/self/autogroup; exec nice -n 12 "$@"' -)
}

# count_tests LOG EXIT_CODE: prints "PASSED FAILED" from the summary of Vitest or pytest.
# A step without a summary counts as one test. A step that exits with an error has at least one failure.
count_tests() {
  local summary passed=0 failed=0
  summary=$(grep -E '^ *Tests +[0-9]|^[0-9]+ (passed|failed).* in [0-9.]+s' "$1" | tail -n 1)
  [[ $summary =~ ([0-9]+)\ passed ]] && passed=${BASH_REMATCH[1]}
  [[ $summary =~ ([0-9]+)\ failed ]] && failed=${BASH_REMATCH[1]}
  if [ "$2" != 0 ] && [ "$failed" = 0 ]; then failed=1; fi
  if [ "$2" = 0 ] && [ -z "$summary" ]; then passed=1; fi
  echo "$passed $failed"
}

# A step that exceeds its budget is reported but passes, because its duration depends on the host. A step fails when it
# reaches this limit in minutes.
limit=45

# step NAME BUDGET_MINUTES COMMAND...: runs the command and returns its exit code. Steps can run concurrently.
step() {
  local name=$1 budget=$(($2 * 60)) start=$SECONDS code report failed=1 seconds=0
  shift 2
  grep -qsxF "$name" "$logs/steps" || echo "$name" >>"$logs/steps"
  [ ! -f "$logs/$name.result" ] || read -r _ failed seconds _ <"$logs/$name.result"
  if [ "$failed" = 0 ]; then echo "=== $name passed earlier"; return; fi
  # A second attempt must not hide a flaky test.
  if [ -f "$logs/$name.result" ]; then
    mv --backup=numbered "$logs/$name.log" "$logs/$name.earlier.log"
    if [ "$seconds" = - ]; then echo "$name (interrupted)"; else echo "$name (failed)"; fi >>"$logs/repeated"
  fi
  # A step that is killed before it finishes counts as failed.
  echo "0 1 - $budget" >"$logs/$name.result"
  "${launcher[@]}" timeout --kill-after=30 "${limit}m" "$@" >"$logs/$name.log" 2>&1 </dev/null &
  wait $!
  code=$?
  [ "$(describe_checkout)" = "$commit" ] || describe_run "${commit%-dirty}-dirty" >"$logs/run"
  echo "$(count_tests "$logs/$name.log" $code) $((SECONDS - start)) $budget" >"$logs/$name.result"
  echo $SECONDS >"$logs/elapsed"
  case $code in
    0) report="passed in $((SECONDS - start)) s"$'\n'$(tail -n 6 "$logs/$name.log") ;;
    124) report="FAILED: timed out after $limit minutes"$'\n'$(tail -n 200 "$logs/$name.log") ;;
    *) report="FAILED with exit code $code"$'\n'$(tail -n 200 "$logs/$name.log") ;;
  esac
  echo "=== $name $report"
  return $code
}

# finish: prints the time, the budget and the counts of each step, then "N passed, N failed". Exits with 0 only if all steps passed.
finish() {
  local name passed failed seconds budget remark total_passed=0 total_failed=0
  printf '\n%-44s %8s %8s %8s %8s\n' STEP SECONDS BUDGET PASSED FAILED
  while read -r name; do
    read -r passed failed seconds budget <"$logs/$name.result"
    remark=
    [ "$seconds" = - ] || [ "$seconds" -le "$budget" ] || remark='  over budget'
    printf '%-44s %8s %8s %8s %8s%s\n' "$name" "$seconds" "$budget" "$passed" "$failed" "$remark"
    [ "$failed" = 0 ] || grep -E '^ *(FAIL|[A-Za-z]*[Ee]rror:)' "$logs/$name.log" | sort -u | head -n 8 | cut -c1-300
    total_passed=$((total_passed + passed)) total_failed=$((total_failed + failed))
  done <"$logs/steps"
  printf '%-44s %8s\nLogs: %s\n' 'total (steps overlap)' $SECONDS "$logs"
  [ ! -f "$logs/repeated" ] || sed 's/^/Repeated: /' "$logs/repeated"
  rm -rf "$NODE_COMPILE_CACHE"
  echo "$total_passed passed, $total_failed failed"
  [ "$total_failed" = 0 ] && [ "$total_passed" -gt 0 ]
  exit
}
