# The client of the check `kubernetes`. It runs in the database's pod, which has bash and psql, but no curl.
#   post PATH JSON                posts to the service
#   status HOST PORT PATH HEADER  prints the status of a GET request with that Host header, or "refused"
#   order FIRST                   places orders and pays every second one until `stop`, and prints the last id
#   stop                          ends `order` after its next payment
set -eu

# send HOST PORT REQUEST: prints the response's status. The time limit ends a connection to a deleted pod.
send() {
  timeout 10 bash -c 'exec 3<>"/dev/tcp/$0/$1" && printf "$2" >&3 && read -r _ status _ <&3 && echo "$status"' "$@"
}

post() {
  local headers="Host: shop\r\nContent-Type: application/json\r\nContent-Length: ${#2}"
  [ "$(send shop 8080 "POST /$1 HTTP/1.0\r\n$headers\r\n\r\n$2" 2>/dev/null)" = 200 ]
}

status() { send "$1" "$2" "GET $3 HTTP/1.0\r\nHost: $4\r\n\r\n" 2>&1 | sed -n 's/.*refused/refused/; 1p'; }

# commit TABLE ID JSON: repeats a request until its row exists. A request without an answer may have committed.
commit() {
  until post "${1,}" "$3" ||
    [ -n "$(psql --host 127.0.0.1 --username shop -Atc "SELECT 1 FROM \"$1\" WHERE \"Id\" = $2")" ]; do sleep 1; done
}

order() {
  local id
  for ((id = $1; ; id++)); do
    commit Orders "$id" "{\"id\": $id, \"customer\": \"Ann\"}"
    if ((id % 2 == 0)); then
      commit Payments "$id" "{\"id\": $id}"
      if rm /tmp/stop 2>/dev/null; then break; fi
    fi
    sleep 1
  done
  echo "$id"
}

stop() { touch /tmp/stop; }

"$@"
