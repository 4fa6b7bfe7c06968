# Creates a small database with `setup`, and otherwise runs it.
set -e
export PATH=/usr/lib/postgresql/15/bin:$PATH PGDATA=/data/db
if [ "${1-}" = setup ]; then
  initdb --no-sync --auth=trust --no-locale --wal-segsize=1 --username=postgres
  echo 'create table orders (id bigint)' | postgres --single postgres
  echo 'host all all all trust' >>db/pg_hba.conf
else
  exec postgres -h '*' -k '' -B 16MB -c autovacuum=off -c recovery_init_sync_method=syncfs
fi
