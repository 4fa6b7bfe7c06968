#!/usr/bin/env bash
# Reproduces a finding from results/findings.md with strace, without Faultline. Run it as an unprivileged user.
# Usage: reproduce_natively.sh postgres|valkey|mariadb|checkpoint|bind
set -eu
PATH=/opt/postgresql/bin:/opt/valkey/bin:$PATH:/usr/sbin
directory=$(mktemp -d)
trap 'rm -r "$directory"' EXIT
cd "$directory"

reproduce_postgres() {
  local server=(timeout 20 postgres -D db -c listen_addresses= -k "$directory")
  initdb --no-sync --auth=trust db >/dev/null
  strace -f -o trace -P "$directory/db/postmaster.pid" -e inject=write:signal=KILL "${server[@]}" || true
  "${server[@]}" 2>&1 | grep 'is empty'
}

valkey_command() {
  for _ in {1..100}; do valkey-cli -e -s socket ping &>/dev/null && break; sleep 0.1; done
  valkey-cli -s socket "$@"
}

reproduce_valkey() {
  local server=(timeout 20 valkey-server --port 0 --unixsocket socket --appendonly yes --appendfsync always --logfile log)
  local trace=(strace -f -o trace -P "$directory/appendonlydir/appendonly.aof.1.incr.aof")
  "${trace[@]}" -e inject=fdatasync:error=EIO "${server[@]}" &
  valkey_command set key never-synced || true
  wait
  grep 'fsync error' log
  "${trace[@]}" "${server[@]}" &
  valkey_command get key | grep never-synced
  echo "writes to the log since the restart: $(grep -c 'write(' trace)"
  valkey_command shutdown
  wait
}

query() {
  for _ in {1..300}; do mariadb-admin --no-defaults -S socket ping &>/dev/null && break; sleep 0.1; done
  mariadb --no-defaults -S socket -N -e "$1"
}

reproduce_mariadb() {
  local files=(--no-defaults --datadir="$directory/db" --innodb-log-file-size=4M)
  local server=(timeout 60 mariadbd "${files[@]}" --socket="$directory/socket" --pid-file="$directory/pid" --skip-networking --skip-grant-tables --log-error="$directory/log")
  local read='set transaction isolation level serializable; begin; select concat(count(*), " rows") from test.t; commit'
  mariadb-install-db "${files[@]}" >/dev/null
  strace -f -o trace -P "$directory/db/ib_logfile0" -e inject=pwrite64:delay_enter=2s "${server[@]}" &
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

# Prints each checkpoint in the trace that covers pages written after the start of their file's last sync.
early_checkpoints() {
  python3 - <<'END'
import re

CALL = re.compile(r'(pwrite64|fdatasync)\(\d+<[^>]*/db/([^>]*)>(?:, "([^"]*)"\.*, \d+, (\d+))?')
PAGE, DOUBLEWRITE, CHECKPOINTS = 16384, range(64, 192), [4096, 8192]
calls = {}  # Maps a thread to the starting line and the match of its current call.
unsynced = {}  # Maps a file to the line and the LSN of each written page.
for number, line in enumerate(open("trace", errors="replace")):
    thread, text = line.split(None, 1)
    if call := CALL.match(text):
        calls[thread] = (number, call)
    if "<unfinished" in text or thread not in calls:
        continue
    begin, call = calls.pop(thread)
    name, file, data, offset = call.groups()
    if name == "fdatasync":
        unsynced[file] = [(line, lsn) for line, lsn in unsynced.get(file, []) if line > begin]
    elif file == "ib_logfile0" and int(offset) in CHECKPOINTS:
        checkpoint = int(data.replace("\\x", "")[:16], 16)
        if count := sum(lsn < checkpoint for pages in unsynced.values() for _, lsn in pages):
            print(f"the checkpoint at LSN {checkpoint} covers {count} pages that are not synced")
    elif file.endswith(".ibd") or file == "ibdata1" and int(offset) // PAGE not in DOUBLEWRITE:
        unsynced.setdefault(file, []).append((begin, int(data.replace("\\x", "")[32:48], 16)))
END
}

reproduce_checkpoint() {
  local files=(--no-defaults --datadir="$directory/db" --innodb-log-file-size=4M --innodb-buffer-pool-size=16M)
  mariadb-install-db "${files[@]}" >/dev/null
  strace -f --seccomp-bpf -y -x -s 24 -o trace -e trace=pwrite64,fdatasync -e inject=fdatasync:delay_exit=5ms timeout 120 \
    mariadbd "${files[@]}" --innodb-use-native-aio=0 --socket="$directory/socket" --skip-networking --skip-grant-tables --log-error="$directory/log" &
  query 'create table test.t (k int auto_increment primary key, v varchar(3000))'
  for _ in 1 2 3 4; do
    yes 'insert into test.t (v) select repeat("x", 2000) from test.seq_1_to_5;' | timeout 60 mariadb --no-defaults -S socket &
  done
  sleep 61
  query shutdown
  wait
  early_checkpoints | grep .
}

reproduce_bind() {
  local port=$((20000 + $$ % 10000))
  local server=(timeout 5 named -g -4 -c "$directory/named.conf")
  cat >named.conf <<END
options { directory "$directory"; listen-on port $port { 127.0.0.1; }; pid-file none; session-keyfile none; recursion no; dnssec-validation no; };
controls { };
zone "test" { type primary; file "test.zone"; allow-update { any; }; };
END
  printf '@ 60 SOA localhost. root. 1 60 60 60 60\n@ 60 NS localhost.\n' >test.zone
  strace -f -o trace -P "$directory/test.zone.jnl" -e inject=write:signal=KILL "${server[@]}" 2>log &
  for _ in {1..40}; do grep -q 'running$' log && break; sleep 0.1; done
  printf 'server 127.0.0.1 %s\nzone test\nadd key.test 60 txt 1\nsend\n' $port | nsupdate -v || true
  wait
  "${server[@]}" 2>&1 | grep -A 1 'journal open failed'
}

declare -F "reproduce_${1-}" >/dev/null || { echo "found '${1-}'; expected postgres, valkey, mariadb, checkpoint or bind" >&2; exit 64; }
"reproduce_$1"
