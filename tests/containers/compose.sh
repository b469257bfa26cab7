# Functions for the checks that run deploy/ under a Docker engine on this Linux machine. Each check has its own Compose
# project, which it removes with its volumes. The documented commands replace the image tags "flood" and "shop".
source "$(dirname "$0")/common.sh"
export COMPOSE_PROJECT_NAME=flood-check-$$
# The Compose services whose containers the functions inspect. An empty list means all of them.
services=()

clean_up() {
  [ $? -eq 0 ] || docker compose logs --tail 30 | cut -c1-500
  docker compose down --volumes --timeout 0
}

# inspect FORMAT: prints a line for each running container.
inspect() { docker compose ps --quiet "${services[@]}" | xargs --no-run-if-empty docker inspect --format "$1"; }

# count_is COUNT FORMAT VALUE: succeeds if exactly that many running containers have a value.
count_is() { [ "$(inspect "$2" | grep -cxF -- "$3")" -eq "$1" ]; }

are_healthy() { count_is "$1" '{{.State.Health.Status}}' healthy; }

# The engine may serve others, so it is restarted only with the command in FLOOD_RESTART_DOCKER.
check_restart_and_log_rotation() {
  count_is 3 '{{.HostConfig.RestartPolicy.Name}} {{index .HostConfig.LogConfig.Config "max-size"}}' 'unless-stopped 10m'
  [ -n "${FLOOD_RESTART_DOCKER:-}" ] || return 0
  step 'Restarting the engine'
  bash -c "$FLOOD_RESTART_DOCKER"
  eventually are_healthy 3
}

# limit_memory MIB SERVICE...: gives the containers of the next `up` a memory limit, without swap.
limit_memory() {
  local service
  echo 'services:' >"$scratch/limits.yaml"
  for service in "${@:2}"; do echo "  $service: {mem_limit: $1m, memswap_limit: $1m}"; done >>"$scratch/limits.yaml"
  COMPOSE_FILE+=:$scratch/limits.yaml
}

# have_survived COUNT MIB: succeeds if that many containers run under the limit, and none of them has crashed.
have_survived() { count_is "$1" '{{.HostConfig.Memory}} {{.RestartCount}}' "$(($2 << 20)) 0"; }
