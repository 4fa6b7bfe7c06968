set -e
initdb --no-sync --auth=trust --no-locale --wal-segsize=1
postgres --single postgres <<SQL
create table orders (id serial primary key)
create table shipments (order_id integer)
create view unshipped as select id from orders where id not in (select order_id from shipments)
create view shipped_twice as select order_id from shipments group by order_id having count(*) > 1
SQL
echo 'host all all all trust' >>db/pg_hba.conf
echo 'recovery_init_sync_method = syncfs' >>db/postgresql.conf
