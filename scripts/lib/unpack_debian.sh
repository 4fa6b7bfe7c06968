#!/bin/sh
# Usage: unpack_debian.sh SUITE DIRECTORY PACKAGE...
# Unpacks packages of another Debian suite into a new directory, without their dependencies. The system's own packages
# and package lists stay unchanged.
set -eu
[ $# -ge 3 ] || { echo "usage: $0 SUITE DIRECTORY PACKAGE..." >&2; exit 64; }
suite=$1
directory=$2
shift 2

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p lists/partial root
# The first entry is the main archive. The security archive has no unstable suite.
sed -e '/^$/q' -e "s/^Suites:.*/Suites: $suite/" /etc/apt/sources.list.d/debian.sources >suite.sources

apt_get() {
  apt-get -qq -o Dir::Etc::SourceList=/dev/null -o "Dir::Etc::SourceParts=$work" -o "Dir::State::Lists=$work/lists" \
    -o "Dir::Cache=$work" -o APT::Sandbox::User=root "$@"
}
apt_get update
apt_get download "$@"
for package in ./*.deb; do dpkg -x "$package" root; done
mv -T root "$directory"
