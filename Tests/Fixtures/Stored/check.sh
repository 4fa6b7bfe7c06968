#!/bin/sh
# Usage: check.sh FAULTLINE [FAULTLINE_LIVE]
# Opens the data of Faultline 0.3.0 with the given executables, on a copy. Needs python3. See README.md.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
resolve() { realpath "$(command -v "$1")"; }
program=$(resolve "$1")
live=${2:+$(resolve "$2")}
(cd "$here/0.3.0" && sha256sum --check --quiet SHA256SUMS)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cp -R "$here/0.3.0" "$scratch/project"
cp "$here/check.py" "$scratch/project"
chmod -R u+w,a+rX "$scratch"
# Two runs name their inputs below /srv/project, and the live nodes use fixed ports. As root, private mount and
# network namespaces provide both without touching the host. The executables must not be below /srv.
if [ "$(id -u)" = 0 ] && unshare --mount --net true 2>/dev/null; then
  # shellcheck disable=SC2016
  unshare --mount --net sh -c 'mount --bind "$0" /srv && cd /srv/project && python3 check.py private "$@"' \
    "$scratch" "$program" ${live:+"$live"}
else
  cd "$scratch/project" && python3 check.py shared "$program" ${live:+"$live"}
fi
