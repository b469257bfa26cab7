# Functions of .ci/run that run tests, and count and report their results.
results=$PWD/artifacts/ci
mkdir -p "$results"
passed=0
timeout_minutes=30
dotnet=dotnet # the command that runs tests
project_count=$(ls tests/*/*.Tests.csproj | wc -l) # each writes one result file in a run
failed=() # the names of failed tests and checks
retried=() # the names of the tests that passed only on their retry
skipped=() # the checks that could not run, each with its reason
declare -A run_of=() # the run of each failed or retried test
# The seeds are drawn here, so that a retry has the same ones.
export FLOOD_SEED=${FLOOD_SEED:-$((RANDOM << 15 | RANDOM))}
export FLOOD_LEDGER_SEED=${FLOOD_LEDGER_SEED:-$FLOOD_SEED}

# These expressions match the first line of a failure's message.
failed_start='^Failed to start|^[A-Za-z.]+Exception : .*[Aa]ddress already in use'
timed_out='^(Timed out |Failed: Timeout |[A-Za-z.]+TimeoutException : |[^ ]+: within [0-9]+ s the condition)'
# These tests judge their history only at the end, and find a loss by waiting in vain. Their timeouts are final, because
# a retry would discard the history.
history_checkers='SoakTests|KilledNodesTests|LedgerTests|RecurringJobProcessTests|EventTypeDeploymentTests'

# check COMMAND...: counts a command as one test.
check() {
  if "$@"; then passed=$((passed + 1)); else failed+=("$*"); return 1; fi
}

# test_results RUN: prints the result element of each test of a run.
test_results() { cat "$results/$1"/*.trx 2>/dev/null | grep -o '<UnitTestResult [^>]*'; }

# outcomes RUN OUTCOME: lists the tests of a run with that outcome, including the arguments of theories.
outcomes() { test_results "$1" | grep "outcome=\"$2\"" | grep -o 'testName="[^"]*' | cut -c11- | sort; }

# aborted RUN: succeeds if a test process crashed or hung, so that results are missing. xUnit also records each failed
# test as a run error, which does not count here.
aborted() {
  [ "$(ls "$results/$1"/*.trx 2>/dev/null | wc -l)" -ne "$project_count" ] \
    || grep -h -A1 '<RunInfo [^>]*outcome="Error"' "$results/$1"/*.trx | grep '<Text>' | grep -v '\[FAIL\]</Text>'
}

# class_durations RUN: lists the summed seconds and the number of tests of each class, slowest first.
class_durations() {
  test_results "$1" \
    | sed -nE 's/.*testName="([^"(]*)\.[^."(]*["(].*duration="([0-9]+):([0-9]+):([0-9.]+)".*/\1 \2 \3 \4/p' \
    | awk '{ seconds[$1] += 3600 * $2 + 60 * $3 + $4; tests[$1]++ }
           END { for (class in tests) printf "%7.1f s %4d tests  %s\n", seconds[class], tests[class], class }' \
    | sort -rn
}

# run_tests RUN [OPTION...]: runs tests and counts those that pass.
run_tests() {
  dotnet_test "$@"
  count_passes "$1" $?
}

# dotnet_test RUN [OPTION...]: runs 'dotnet test'. A test that hangs is named after ten minutes, and its project is
# stopped after $timeout_minutes. --blame-hang would cost 2.5 s of CPU time for each project.
dotnet_test() {
  rm -rf "${results:?}/$1" "$results/$1-retry"
  $dotnet test "${@:2}" --no-build --logger trx --results-directory "$results/$1" -- xUnit.DiagnosticMessages=true \
    xUnit.LongRunningTestSeconds=600 RunConfiguration.TestSessionTimeout=$((timeout_minutes * 60000))
}

# count_passes RUN STATUS: counts the passed tests of a run that ended with that exit status, and checks that the run
# is complete.
count_passes() {
  local run=$1 status=$2 count
  count=$(outcomes "$run" Passed | wc -l)
  passed=$((passed + count))
  if aborted "$run" || [ "$count" -eq 0 ] || { [ "$status" -ne 0 ] && [ -z "$(outcomes "$run" Failed)" ]; }; then
    failed+=("the $run tests did not complete")
  fi
  class_durations "$run" >"$results/$run.txt"
  echo "The slowest classes of the $run tests:"
  head -n 10 "$results/$run.txt"
}

# failure_messages RUN: prints the lines of the failed tests' messages, as a test's name, a line's number and its text,
# separated by tabs.
failure_messages() {
  cat "$results/$1"/*.trx 2>/dev/null | awk '
    /<UnitTestResult / {
      name = /outcome="Failed"/ && match($0, /testName="[^"]*/) ? substr($0, RSTART + 10, RLENGTH - 10) : ""
    }
    name != "" && !line && sub(/.*<Message>/, "") { line = 1 }
    line { is_last = sub(/<\/Message>.*/, ""); print name "\t" line++ "\t" $0; if (is_last) { line = 0; name = "" } }
    /<\/UnitTestResult>/ { name = "" }'
}

# retryable RUN: lists the tests of a run that are known to have timed out or failed to start. Every other failure is
# final, because it may be a broken guarantee that a second run would not show again.
retryable() {
  failure_messages "$1" \
    | awk -F'\t' -v start="$failed_start" -v timeout="$timed_out" -v checker="^[^(]*($history_checkers)[.]" \
      '$2 == 1 && ($3 ~ start || ($3 ~ timeout && $1 !~ checker)) { print $1 }' \
    | sort
}

# recovered RUN: lists the retryable tests of a run that have passed their retry.
recovered() { comm -12 <(retryable "$1") <(outcomes "$1-retry" Passed); }

# retry_failures RUN: integration tests start many processes on few cores, so one stall can time out several. Each
# retryable test runs once more, alone. A test that then passes is counted as retried, not as passed. More than 20 of
# them are not a stall.
retry_failures() {
  local count filter deployments assembly
  count=$(retryable "$1" | wc -l)
  [ "$count" -gt 0 ] && [ $((${#retried[@]} + count)) -le 20 ] || return 0
  filter=$(retryable "$1" | sed 's/(.*//; s/^/FullyQualifiedName=/' | sort -u | paste -sd'|')
  # The filter selects whole theories, and all deployments together take several minutes.
  deployments=$(retryable "$1" | sed -nE 's/^FloodActors\.Deployments\.DeploymentTests.*&quot;(.*)&quot;.*/\1/p')
  while read -r assembly; do
    FLOOD_DEPLOYMENTS=$(paste -sd, <<<"$deployments") timeout -k 10 600 $dotnet test "$assembly" --filter "$filter" \
      --logger trx --results-directory "$results/$1-retry" -- xUnit.ParallelizeTestCollections=false </dev/null
  done < <(grep -lZ 'outcome="Failed"' "$results/$1"/*.trx | xargs -0 grep -oh 'codeBase="[^"]*' | cut -c11- | sort -u)
  mapfile -t -O "${#retried[@]}" retried < <(recovered "$1")
}

# count_failures RUN: a retry runs all cases of a theory, so a final failure of any case in the retry counts too.
count_failures() {
  local name
  mapfile -t -O "${#failed[@]}" failed < <(
    { comm -23 <(outcomes "$1" Failed) <(recovered "$1")
      comm -23 <(outcomes "$1-retry" Failed) <(retryable "$1-retry"); } | sort -u)
  while read -r name; do run_of[$name]=$1; done < <(outcomes "$1" Failed; outcomes "$1-retry" Failed)
}

# print_message RUN TEST LABEL: prints the start of a test's message, which has the verdict.
print_message() {
  failure_messages "$1" | name=$2 awk -F'\t' -v label="$3" '$1 == ENVIRON["name"] && $2 <= 8 {
      text = substr($0, length($1 $2) + 3, 400)
      gsub(/&lt;/, "<", text); gsub(/&gt;/, ">", text); gsub(/&amp;/, "\\&", text)
      print "  " ($2 == 1 ? label ": " : "  ") text
    }'
}

# print_failure LABEL NAME: prints a test's first failure, and that of its retry. A check has only its name.
print_failure() {
  local run=${run_of[$2]:-}
  echo "$1: $2"
  [ -n "$run" ] || return 0
  print_message "$run" "$2" 'first run'
  print_message "$run-retry" "$2" retry
}

# print_total: repeats the failures at the end, where a truncated log still shows them, and fails if there are any.
print_total() {
  local name
  for name in "${skipped[@]}"; do echo "skipped: $name"; done
  for name in "${retried[@]}"; do print_failure 'passed on retry' "$name"; done
  for name in "${failed[@]}"; do print_failure failed "$name"; done
  [ $((${#retried[@]} + ${#failed[@]})) -eq 0 ] || echo "FLOOD_SEED=$FLOOD_SEED FLOOD_LEDGER_SEED=$FLOOD_LEDGER_SEED"
  echo "${#retried[@]} retried"
  echo "$passed passed, ${#failed[@]} failed"
  [ "${#failed[@]}" -eq 0 ]
}
