# Makes n1 the leader, uses one key at 5 s, 6.01 s, 9.2 s and 9.85 s, and reads the key again after the faults.
. /scenario/history.sh
# The wall clock's offset depends on the seed, so times are measured from the workload's start at 4 s.
start=$(date +%s.%N)
at() { sleep "$(date +%s.%N | awk "{print $1 - 4 - (\$1 - $start)}")"; }
first=$(etcdctl --endpoints n1:2379 member list | grep ' n1,' | cut -d, -f1)
etcdctl --endpoints n1:2379,n2:2379,n3:2379 move-leader "$first" >&2
at 5; operation n1 k 1
at 6; operation n2 k
at 9.2; operation n2 k 2
at 9.84; operation n1 k
at 15; operation n2 k
sleep 10
