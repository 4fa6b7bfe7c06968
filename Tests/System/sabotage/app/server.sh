# Starts server.py, unless the failure mode prevents a restart. A crash loop is much cheaper without Python.
[ ! -e log ] || case $SABOTAGE in
  hangs-at-start) exec sleep 1000000 ;;
  exits | crash-loop) echo "fatal: cannot recover" >&2 && exit 1 ;;
  exits-with-0) exit 0 ;;
esac
exec /usr/bin/python3 -SB "${0%.sh}.pyc" "$@"
