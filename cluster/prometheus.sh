#!/usr/bin/env bash
# Usage: prometheus.sh
# Prints the directory that contains prometheus and promtool from Debian 12. Downloads them if they are missing.
# The package is only unpacked, because installing it would start a Prometheus server on this host.
. "$(dirname "$0")/env.sh"
version=2.42.0
cache_dir=$oso_home/prometheus/$version

mkdir -p "$cache_dir"
exec 9>"$cache_dir/lock"
flock 9
if [ ! -f "$cache_dir/complete" ]; then
  cd "$cache_dir"
  rm -f ./*.deb
  download() { apt-get -qq -o Acquire::Retries=3 download "prometheus=$version*" >&2; }
  download || { apt-get -qq -o Acquire::Retries=3 update >&2 && download; } || die "could not download Prometheus $version"
  dpkg-deb --extract ./*.deb .
  rm ./*.deb
  touch complete
fi
echo "$cache_dir/usr/bin"
