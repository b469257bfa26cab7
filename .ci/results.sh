# Functions of .ci/run that run tests, and count and report their results.
results=$PWD/artifacts/ci
mkdir -p "$results"
passed=0 retried=0
timeout_minutes=30
dotnet=dotnet # the command that runs tests
project_count=$(ls tests/*/*.Tests.csproj | wc -l) # each writes one result file in a run
failed=() # the names of failed tests and checks
skipped=() # the checks that could not run, each with its reason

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

# ran_on RUN VERSION: succeeds if every test process of a run and of its retry has reported that major version of .NET.
ran_on() {
  [ "$(cat "$results/$1"{,-retry}/*.trx 2>/dev/null | sed -nE 's/.*VSTest Adapter .* \.NET ([0-9]+).*/\1/p' \
    | sort -u)" = "$2" ]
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

# retry_failures RUN: integration tests start many processes on few cores, so one stall can fail several. Each failed
# test is retried once, alone. A test that then passes is named and counted as retried, not as passed. More than 20
# failures are not a stall.
retry_failures() {
  local count filter deployments assembly test
  count=$(outcomes "$1" Failed | wc -l)
  [ "$count" -gt 0 ] && [ $((retried + count)) -le 20 ] || return 0
  filter=$(outcomes "$1" Failed | sed 's/(.*//; s/^/FullyQualifiedName=/' | sort -u | paste -sd'|')
  # The filter selects whole theories, and all deployments together take several minutes.
  deployments=$(outcomes "$1" Failed | sed -nE 's/^FloodActors\.Deployments\.DeploymentTests.*&quot;(.*)&quot;.*/\1/p')
  while read -r assembly; do
    FLOOD_DEPLOYMENTS=$(paste -sd, <<<"$deployments") timeout -k 10 600 $dotnet test "$assembly" --filter "$filter" \
      --logger trx --results-directory "$results/$1-retry" -- xUnit.ParallelizeTestCollections=false </dev/null
  done < <(grep -lZ 'outcome="Failed"' "$results/$1"/*.trx | xargs -0 grep -oh 'codeBase="[^"]*' | cut -c11- | sort -u)
  while read -r test; do
    echo "flaky, passed on retry: $test"
    retried=$((retried + 1))
  done < <(comm -12 <(outcomes "$1" Failed) <(outcomes "$1-retry" Passed))
}

# count_failures RUN
count_failures() {
  mapfile -t -O "${#failed[@]}" failed < <(comm -23 <(outcomes "$1" Failed) <(outcomes "$1-retry" Passed))
}

# print_total: repeats the failures at the end, where a truncated log still shows them, and fails if there are any.
print_total() {
  local name
  for name in "${failed[@]}"; do
    echo "failed: $name"
    grep -shF -A8 "testName=\"$name\"" "$results"/*/*.trx | sed -n '/<Message>/,/<\/Message>/p' | cut -c1-400
  done
  for name in "${skipped[@]}"; do echo "skipped: $name"; done
  echo "$retried retried"
  echo "$passed passed, ${#failed[@]} failed"
  [ "${#failed[@]}" -eq 0 ]
}
