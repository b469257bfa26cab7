# Judges samples/JobService by its database, and follows the incident guide in it. Orders have consecutive ids, and
# those with an even id are paid. A check defines these functions, and counts its orders in $ordered:
#   sql QUERY         prints the rows of a query
#   flood ARGUMENT... runs the CLI in one of the service's containers
#   request PATH JSON posts to the service
ordered=0

# ids TABLE [CONDITION]: prints the ids of a table's rows, in ascending order.
ids() { sql "SELECT \"Id\" FROM \"$1\" WHERE ${2:-true} ORDER BY 1"; }

count_rows() { sql "SELECT count(*) FROM \"$1\" WHERE ${2:-true}"; }

# Succeeds if each order and each payment has had its effect and has one receipt, and only the due dates of the unpaid
# orders are unfinished. An effect that ran twice would fail on the invoice's key, and so keep its outbox row.
has_billed_all_orders() {
  [ "$(ids Invoices "\"State\" = 'open'")" = "$(seq 1 2 "$ordered")" ] &&
    [ "$(ids Invoices "\"State\" = 'paid'")" = "$(seq 2 2 "$ordered")" ] &&
    [ "$(count_rows FloodInbox)" = $((ordered * 3 / 2)) ] &&
    [ "$(count_rows FloodOutbox '"KeptBy" <> -2')" = $((ordered / 2)) ]
}

# has_all_due_dates COMMAND...: succeeds if the CLI that a command starts lists exactly the unpaid orders' due dates.
has_all_due_dates() {
  local listed
  listed=$("$@" scheduled orders --json --limit 200 | grep -oE '"due-[0-9]+"' | tr -dc '0-9\n' | sort -n)
  [ "$listed" = "$(seq 1 2 "$ordered")" ]
}

first_id() { grep -oE "\b[0-9a-f]{$1}\b" | sed -n 1p; }

# Causes a dead letter and a retrying job, and resolves both with the commands of the guide. Adds two orders.
handle_incident() {
  local page=docs/guides/incidents.md unpaid=$((ordered + 1)) paid=$((ordered + 2)) cause id
  step 'Paying for an order that does not exist yet'
  request payments "{\"id\": $paid}"
  eventually prints 'has no invoice' flood dead-letters billing
  follow 'flood pause'
  cause=$(follow 'billing --causes' | first_id 16)
  prints "Order $paid has no invoice" flood dead-letters billing --newest --find invoice
  request orders "{\"id\": $unpaid, \"customer\": \"Ann\"}"
  request orders "{\"id\": $paid, \"customer\": \"Ann\"}"
  eventually prints "\b$paid\b" flood messages orders --find Ann
  prints paused flood groups
  [ "$(count_rows Invoices)" = "$ordered" ]
  follow 'flood resume'
  eventually prints "^$paid$" ids Invoices
  prints '1 message will be retried' flood retry billing --cause "$cause"
  ordered=$paid
  eventually has_billed_all_orders

  step 'Placing an order whose invoice cannot be inserted'
  sql "INSERT INTO \"Invoices\" VALUES (-1, 'blocking')" >/dev/null
  request orders '{"id": -1, "customer": "acme"}'
  eventually prints retrying follow 'jobs --find'
  id=$(follow 'jobs --find' | first_id 32)
  prints retrying flood job "$id"
  # The command is refused while an attempt runs.
  eventually flood retry-job "$id"
  flood cancel-job "$id"
  eventually prints cancelled flood job "$id"
  eventually has_billed_all_orders
  sql 'DELETE FROM "Invoices" WHERE "Id" = -1' >/dev/null
  flood recurring
}
