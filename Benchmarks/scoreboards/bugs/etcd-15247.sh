# Writes a key with a lease of 5 s, and renews the lease at each member in turn. The key must stay.
. /scenario/history.sh
export ETCDCTL_COMMAND_TIMEOUT=200ms ETCDCTL_DIAL_TIMEOUT=200ms
lease=$(etcdctl --endpoints n1:2379 lease grant 5 | cut -d ' ' -f 2)
operation n1 k 1 "--lease=$lease"
while true; do
  for server in n1 n2 n3; do
    timeout 0.2 etcdctl --endpoints $server:2379 lease keep-alive --once "$lease" >&2
    operation $server k
    operation $server other 1
    sleep 0.3
  done
done
