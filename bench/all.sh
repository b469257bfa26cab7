#!/usr/bin/env bash
# Runs the benchmarks of docs/benchmarks.md. Prints Markdown on stdout and progress on stderr. Run it on an otherwise
# idle Linux machine.
#
#   bench/all.sh [OPTION...] [RUNS [SECTION...]]
#
#   RUNS             runs for each case, 3 by default; tables show the median and the range
#   SECTION          the sections to measure, all by default
#   --write          also replace the tables of the measured sections in the documentation
#   --no-build       use the existing Release build
#   --timeout S      the time limit for each section in seconds, 900 for each run by default
#   --list           print the names of the sections
#
# Set ZENOH to the installation prefix of zenoh-c. A peer that is not installed is skipped.
set -uo pipefail
script=$(realpath "$0")
cd "$(dirname "$script")/.." || exit

# The documentation has the tables of these sections only.
documented=(documented-path replicas queries groups jobs idle-jobs job-status outbox kept-rows inbox
  schedule store retention)
all_sections=("${documented[@]}" cold large throughput latency start-up ready-to-run backlog transport
  scaling signalr fusioncache mediator steady store-cost burst growth)

# Prints a section's command: the project in bench/, followed by its arguments.
command_of() {
  local fleet="--runs $runs --brief"
  local peers="zenoh nats redis pubsub"
  local saturated="--sizes 100 --warm-up 10 --seconds 2 $fleet"
  case $1 in
    documented-path) echo "DocumentedPath --runs $runs" ;;
    replicas) echo "DocumentedPath --runs $runs --replicas" ;;
    queries) echo "DocumentedPath --runs $runs --queries" ;;
    cold) echo "DocumentedPath --runs $runs --cold FloodActors NATS.Net" ;;
    large) echo "DocumentedPath --runs $runs --large" ;;
    throughput) echo "FloodActors.Benchmarks processes --systems flood-star flood-complete $peers $saturated" ;;
    start-up) echo "FloodActors.Benchmarks startup --systems flood flood-dotnet-sockets bare-actor-system" \
      "empty-process zenoh nats pubsub $fleet" ;;
    steady) echo "FloodActors.Benchmarks scale --systems flood zenoh nats pubsub --rates 240 --seconds 5 $fleet" ;;
    ready-to-run) echo "FloodActors.Benchmarks startup --systems flood bare-actor-system nats $fleet" ;;
    latency) echo "FloodActors.Benchmarks latency --systems flood flood-dotnet-sockets $peers akka akka-sockets" \
      "--warm-up 4 --seconds 1.5 $fleet" ;;
    burst) echo "FloodActors.Benchmarks burst $fleet" ;;
    groups) echo "SharedWork compare --runs $runs --systems flood flood-quorum flood-31-groups jetstream" ;;
    jobs) echo "SharedWork jobs --runs $runs" ;;
    idle-jobs) echo "SharedWork idle-jobs --runs $runs" ;;
    job-status) echo "SharedWork job-status" ;;
    outbox) echo "Outbox --runs $runs" ;;
    kept-rows) echo "Outbox --runs $runs --jobs --systems flood keep keep-200k wolverine --warm-up 10 --samples 500" ;;
    inbox) echo "Outbox --runs $runs --systems no-inbox inbox --warm-up 90 --backlogs 30000" ;;
    schedule) echo "SharedWork schedule --runs $runs" ;;
    backlog) echo "SharedWork backlog --messages 250000 1000000 --runs $runs" ;;
    transport) echo "FloodActors.Benchmarks processes --systems akka akka-sockets --nodes 2" \
      "--sizes 200 10000 --warm-up 5 --seconds 2 $fleet" ;;
    store-cost) echo "FloodActors.Benchmarks processes --systems flood-star --store $saturated" ;;
    store) echo "FloodActors.Benchmarks store --seconds 1.5 --replayed 500000 --runs $runs" ;;
    retention) echo "FloodActors.Benchmarks retention --runs $runs" ;;
    scaling) echo "Scaling --runs $runs" ;;
    growth) echo "FloodActors.Benchmarks growth --runs $runs" ;;
    signalr | fusioncache | mediator) echo "Adapters $1 --runs $runs" ;;
  esac
}

usage() {
  echo "$1" >&2
  sed -n '5,12s/^# \{0,1\}//p' "$script" >&2
  exit 2
}

# Ends whatever the current command has left in its process group, and deletes its files.
clean_up() {
  [[ -z $group ]] || kill -KILL -- "-$group" 2>/dev/null
  group=
  rm -rf "$work/tmp"
}

# Runs a program with arguments until the time limit, and appends its output to $work/section.
run_program() {
  local status
  mkdir "$work/tmp"
  # timeout starts a process group, which includes all nodes and brokers.
  TMPDIR=$work/tmp timeout --kill-after 5 "$limit" dotnet "$@" >>"$work/section" </dev/null &
  group=$!
  wait "$group"
  status=$?
  clean_up
  case $status in
    0) ;;
    124 | 137) echo "FAILED: \`${1##*/} $2\` timed out after the section's limit of $limit s." ;;
    *) echo "FAILED: \`${1##*/} $2\` exited with status $status." ;;
  esac >>"$work/section"
  echo >>"$work/section"
  return "$status"
}

measure() {
  local section=$1 status=0 project arguments folder
  : >"$work/section"
  read -r project arguments < <(command_of "$section")
  folder=bench/$project/bin/Release/net11.0
  if [[ $project == DocumentedPath || $section == jobs ]]; then
    # Publishing adds the packages' precompiled assemblies. A project's sections share the result.
    folder=$work/$project
    [[ -d $folder ]] ||
      dotnet publish "bench/$project" -c Release -v q --disable-build-servers --no-build -o "$folder" >&2 ||
      { rm -rf "$folder" && return 1; }
  elif [[ $section == ready-to-run ]]; then
    folder=$work/ready-to-run
    dotnet publish "bench/$project" -c Release -v q --disable-build-servers -o "$folder" \
      -p:PublishReadyToRun=true -p:BuildProjectReferences=false -p:RunAnalyzers=false >&2 || return
    # The CLI's JIT settings: no dynamic PGO, and recompilation after 1,000 calls. The variable is hexadecimal.
    local -x DOTNET_TieredPGO=0 DOTNET_TC_CallCountThreshold=3E8
  elif [[ $section == kept-rows ]]; then
    # On two cores, three replicas would spend minutes recompiling hot methods, which hides the option's cost.
    local -x DOTNET_TieredCompilation=0
  fi
  # shellcheck disable=SC2086 # The arguments are a list of words.
  run_program "$folder/$project.dll" $arguments || status=1
  echo "Measured on commit $commit. Runs for each case: $runs." >>"$work/section"
  return "$status"
}

# Replaces the text between a section's markers. A run that produced no table row keeps the previous text.
write_section() {
  local page=docs/benchmarks.md
  [[ " ${documented[*]} " == *" $1 "* ]] || return 0
  [[ $1 != queries ]] || page=docs/internals/benchmarking.md
  if (($(grep -c '^|' "$work/section") < 3)); then
    echo "Section $1 has no results, so $page is unchanged." >&2
    return 1
  fi
  # A long processor name would make the line that describes the machine too wide.
  sed -i -E 's/^(.{60,},) (\.NET [0-9].* UTC)/\1\n\2/' "$work/section"
  awk -v begin="<!-- begin $1 -->" -v end="<!-- end $1 -->" -v file="$work/section" '
    $0 == end && skipping { print ""; skipping = 0; replaced = 1 }
    !skipping { print }
    $0 == begin { print ""; while ((getline line < file) > 0) print line; skipping = 1 }
    END { exit !replaced }' "$page" >"$work/page" || {
    echo "$page needs the lines <!-- begin $1 --> and <!-- end $1 -->." >&2
    return 1
  }
  cat "$work/page" >"$page"
}

write=false build=true limit=
while [[ ${1:-} == -* ]]; do
  case $1 in
    --write) write=true ;;
    --no-build) build=false ;;
    --timeout) limit=${2:-missing} && shift ;;
    --list) printf '%s\n' "${all_sections[@]}" && exit ;;
    *) usage "Unknown option $1." ;;
  esac
  shift
done
runs=${1:-3}
[[ $runs =~ ^[1-9][0-9]*$ ]] || usage "RUNS must be a positive number, not '$runs'."
limit=${limit:-$((900 * runs))}
[[ $limit =~ ^[1-9][0-9]*$ ]] || usage "--timeout needs a positive number of seconds."
sections=("${@:2}")
((${#sections[@]} > 0)) || sections=("${all_sections[@]}")
for section in "${sections[@]}"; do
  [[ -n $(command_of "$section") ]] || usage "Unknown section '$section'. Choose from: ${all_sections[*]}."
done

if $build; then
  for project in $(for section in "${sections[@]}"; do command_of "$section"; done | cut -d' ' -f1 | sort -u); do
    dotnet build "bench/$project" -c Release -v q --disable-build-servers >&2 || exit
  done
fi

commit=$(git rev-parse --short HEAD 2>/dev/null || echo unknown)
git diff --quiet HEAD -- src bench 2>/dev/null || commit="$commit (modified)"
work=$(mktemp -d) group='' failed=()
trap 'clean_up; rm -rf "$work"' EXIT
trap 'exit 130' INT TERM
# Under root, PostgreSQL runs as another user, who must reach its data directory.
((EUID != 0)) || chmod o+x "$work"
for section in "${sections[@]}"; do
  started=$SECONDS succeeded=true
  measure "$section" || succeeded=false
  printf '## %s\n\n%s\n\n' "$section" "$(<"$work/section")"
  if $write; then write_section "$section" || succeeded=false; fi
  $succeeded || failed+=("$section")
  echo "Section $section took $((SECONDS - started)) s." >&2
done
if ((${#failed[@]} > 0)); then
  echo "Sections with failures: ${failed[*]}" >&2
  exit 1
fi
