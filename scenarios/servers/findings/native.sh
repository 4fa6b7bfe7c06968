#!/usr/bin/env bash
# native.sh postgres|valkey|mariadb: shows a finding of results/findings.md with strace, and without Faultline. Run it as an ordinary user.
set -eu
PATH=/opt/postgresql/bin:/opt/valkey/bin:$PATH:/usr/sbin
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
cd "$folder"

show_postgres() {
  local server=(timeout 20 postgres -D db -c listen_addresses= -k "$folder")
  initdb --no-sync --auth=trust db >/dev/null
  strace -f -o trace -P "$folder/db/postmaster.pid" -e inject=write:signal=KILL "${server[@]}" || true
  "${server[@]}" 2>&1 | grep 'is empty'
}

ask() {
  for _ in {1..100}; do valkey-cli -e -s socket ping &>/dev/null && break || sleep 0.1; done
  valkey-cli -s socket "$@"
}

show_valkey() {
  local server=(timeout 20 valkey-server --port 0 --unixsocket socket --appendonly yes --appendfsync always --logfile log)
  local trace=(strace -f -o trace -P "$folder/appendonlydir/appendonly.aof.1.incr.aof")
  "${trace[@]}" -e inject=fdatasync:error=EIO "${server[@]}" &
  ask set key never-synced || true
  wait
  grep 'fsync error' log
  "${trace[@]}" "${server[@]}" &
  ask get key | grep never-synced
  echo "writes to the log since the restart: $(grep -c 'write(' trace)"
  ask shutdown
  wait
}

query() {
  for _ in {1..300}; do mariadb-admin --no-defaults -S socket ping &>/dev/null && break || sleep 0.1; done
  mariadb --no-defaults -S socket -N -e "$1"
}

show_mariadb() {
  local files=(--no-defaults --datadir="$folder/db" --innodb-log-file-size=4M)
  local server=(timeout 60 mariadbd "${files[@]}" --socket="$folder/socket" --pid-file="$folder/pid" --skip-networking --skip-grant-tables --log-error="$folder/log")
  local read='set transaction isolation level serializable; begin; select concat(count(*), " rows") from test.t; commit'
  mariadb-install-db "${files[@]}" >/dev/null
  strace -f -o trace -P "$folder/db/ib_logfile0" -e inject=pwrite64:delay_enter=2s "${server[@]}" &
  query 'create table test.t (k int primary key)'
  query 'insert into test.t values (42)' &
  sleep 1
  local before after
  before=$(query "$read")
  kill -KILL "$(<pid)"
  wait
  "${server[@]}" &
  after=$(query "$read")
  query shutdown
  wait
  echo "$before before the crash, and $after after it" | grep '^1 .* 0 '
}

"show_${1:?expected postgres, valkey or mariadb}"
