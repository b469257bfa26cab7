# Functions for the checks that run deploy/ in containers. A check defines clean_up, which runs when it ends.
set -Eeuo pipefail
cd "$(dirname "$0")/../.."
scratch=$(mktemp -d)
trap 'echo "Failed at ${BASH_SOURCE[0]}:$LINENO: $BASH_COMMAND" >&2' ERR
trap 'exit 143' TERM INT
trap 'clean_up; rm -r "$scratch"' EXIT

step() { echo "[$SECONDS s] $*" >&2; }

# follow TEXT: runs the one command in the shell blocks of $page that contains the text.
follow() {
  local commands
  mapfile -t commands < <(sed -n '/^```sh/,/^```$/p' "$page" | grep -F -- "$1")
  [ "${#commands[@]}" -eq 1 ] || { echo "$page must have exactly one command with '$1'." >&2; return 1; }
  step "${commands[0]}"
  eval "${commands[0]}"
}

# eventually COMMAND...: repeats a command until it succeeds.
eventually() {
  local deadline=$((SECONDS + 300))
  until "$@"; do
    [ "$SECONDS" -lt "$deadline" ] || { echo "Timed out waiting for: $*" >&2; return 1; }
    sleep 1
  done
}

# prints PATTERN COMMAND...: succeeds if a command succeeds, and its output has a match.
prints() { "${@:2}" | grep -E -- "$1" >/dev/null; }

curl() { command curl --silent --fail --noproxy '*' --max-time 60 "$@"; }
