#!/usr/bin/env bash
# Measures the CPU use of an idle node. Starts one CLI node (the hub) and LINKS other nodes that dial it, publishes no
# messages, and reads the hub's CPU time from /proc. Linux only. Build the CLI first:
#   dotnet build src/FloodActors.Host -c Release -m:1
#
#   bench/idle.sh [LINKS [SECONDS [SETTLE]]]
#
#   LINKS       the number of nodes that dial the hub, 10 by default
#   SECONDS     the duration of the measurement, 60 by default
#   SETTLE      the warm-up in seconds, 120 by default. Tiered compilation recompiles a method only after dozens of
#               calls, so the JIT compiles much of an idle node's code long after startup.
#
# Environment variables:
#   FLOOD_DLL   another build of the CLI
#   FLOOD_ARGS  additional arguments for every CLI node, such as --config FILE
#   HUB_ARGS    additional arguments for the hub
#   HUB_DLL     a program to run as the hub instead of the CLI. To measure an application that embeds a node, build:
#                 dotnet build bench/IdleApplication -c Release [-p:FloodQuiet=true -o OUTPUT]
#   WAIT=1      keeps the nodes running until Enter is pressed, so that you can attach perf or strace
#
# Prints a line for each thread name that used CPU time or woke up, then the hub's total as a share of one core. The
# line "ended" is the CPU time of threads that exited during the measurement, such as the background JIT thread.
set -euo pipefail
links=${1:-10} seconds=${2:-60} settle=${3:-120}
program=(dotnet "${FLOOD_DLL:-$(dirname "$0")/../src/FloodActors.Host/bin/Release/net11.0/FloodActors.Host.dll}")
out=$(mktemp -d)
mkfifo "$out/stdin"
exec 3<>"$out/stdin" # The nodes' stdin: like an idle terminal, it delivers no input and never reaches EOF.
pids=()
# Kill by PID, not by name, because unrelated nodes may be running on this machine.
trap 'kill "${pids[@]}" 2>/dev/null || true; wait 2>/dev/null || true; rm -rf "$out"' EXIT

# start NAME [ARGUMENT...]: starts a CLI node in the background, and writes its events to $out/NAME.
start() {
  local name=$1; shift
  "${program[@]}" run --json --name "$name" --port 0 "$@" ${FLOOD_ARGS:-} <&3 >"$out/$name" 2>"$out/$name.err" &
  pids+=($!)
}

# until_seen FILE PATTERN COUNT: waits until COUNT lines of FILE match PATTERN. Exits after a minute.
until_seen() {
  for ((i = 0; i < 600; i++)); do
    (($(grep -c "$2" "$1" || true) >= $3)) && return
    sleep 0.1
  done
  echo "Timed out after a minute waiting for $3 line(s) matching '$2':" >&2; cat "$1" "$1.err" >&2; exit 1
}

# Prints a line for each thread of the hub: id|name|CPU time in clock ticks|voluntary context switches (wake-ups).
threads() {
  local task name rest switches
  for task in /proc/"$hub"/task/*; do
    { IFS= read -r rest <"$task/stat"; switches=$(awk '/^voluntary/ { print $2 }' "$task/status"); } 2>/dev/null \
      || continue # The thread exited after the directory was listed.
    name=${rest#*(}; name=${name%)*}; rest=${rest##*) }
    # utime and stime are fields 14 and 15 of the stat line, or 12 and 13 after the thread name.
    set -- $rest
    echo "${task##*/}|$name|$((${12} + ${13}))|$switches"
  done
}

# Prints the hub's total CPU time in clock ticks, including that of threads that have exited.
process() {
  local rest
  rest=$(<"/proc/$hub/stat") || { echo "The hub exited unexpectedly:" >&2; tail "$out/hub" "$out/hub.err" >&2; exit 1; }
  set -- ${rest##*) }
  echo $((${12} + ${13}))
}

if [ -n "${HUB_DLL:-}" ]; then
  dotnet "$HUB_DLL" <&3 >"$out/hub" 2>"$out/hub.err" &
  pids+=($!)
else
  start hub ${HUB_ARGS:-}
fi
hub=${pids[0]}
until_seen "$out/hub" '"listening"' 1
address=$(sed -n 's/.*"address":"\([^"]*\)".*/\1/p' "$out/hub" | head -1)
for ((n = 1; n <= links; n++)); do start "node$n" --peer "$address"; done
until_seen "$out/hub" '"connected"' "$links"

sleep "$settle"
threads >"$out/before"; before=$(process)
sleep "$seconds"
after=$(process); threads >"$out/after"

awk -F'|' -v all="$((after - before))" -v s="$seconds" -v hz="$(getconf CLK_TCK)" '
  FNR == NR { ticks[$1] = $3; switches[$1] = $4; next }
  { n[$2]++; t[$2] += $3 - ticks[$1]; w[$2] += $4 - switches[$1] }
  END {
    for (name in n) all -= t[name]
    if (all > 0) { n["ended"] = 0; t["ended"] = all }
    for (name in n) if (w[name] || t[name])
      printf "%6.2f%% of a core %7.1f wakes/s %3d threads  %s\n",
        100 * t[name] / hz / s, w[name] / s, n[name], name | "sort -rn"
  }' "$out/before" "$out/after"
awk -v t="$((after - before))" -v s="$seconds" -v hz="$(getconf CLK_TCK)" -v n="$links" \
  'BEGIN { printf "a node with %d links, idle: %.2f%% of a core (%.0f ms in %d s)\n",
    n, 100 * t / hz / s, 1000 * t / hz, s }'
if [ -n "${WAIT:-}" ]; then echo "The hub's PID is $hub. Press Enter to stop all nodes."; read -r _; fi
