#!/bin/sh
# Usage: server.sh BASE.tar SERVER OUT.tar
# Builds a layer that replaces a server of the root file system with a newer version, such as rabbitmq-4.2.
# The layer only adds and overwrites files in /usr, so a test can also extract it over the root file system.
set -eu
here=$(dirname "$0") base=$1 server=$2 out=$3
series=${server##*-}
work=$(mktemp -d -p "$(dirname "$out")")
. "$here/chroot.sh"
mount_overlay "$base"

# install_conda_rabbitmq BUILD SHA256: the package has no native code, and runs on the Erlang of the root file system.
install_conda_rabbitmq() {
  curl -fsSL --retry 3 -o "$work/package" "https://conda.anaconda.org/conda-forge/linux-64/rabbitmq-server-$1.conda"
  echo "$2  $work/package" | sha256sum --check
  directory=lib/rabbitmq_server-${1%-*}
  (
    cd "$work/root/usr/lib/rabbitmq"
    mkdir "$directory"
    unzip -p "$work/package" 'pkg-*' | tar -C "$directory" --zstd --strip-components=2 -x lib/rabbitmq
    hardlink --quiet --ignore-time "$directory/escript"
    sed -i 's/^SYS_PREFIX=.*/SYS_PREFIX=/' "$directory/sbin/rabbitmq-defaults"
    sed -i "s|lib/rabbitmq_server-[0-9.]*|$directory|" bin/rabbitmq-script-wrapper
    for link in bin/*; do [ ! -L "$link" ] || ln -sf "../$directory/s$link" "$link"; done
  )
}

# install_from_unstable PACKAGE...: extracts the packages from the first archive in which the first package belongs to
# $series. Debian unstable keeps only the latest version. The snapshot is permanent, but limits the rate of requests.
install_from_unstable() {
  chroot "$work/root" sh -eus "$series" "$@" <<'S'
series=$1; shift
cd /tmp
rm -f /etc/apt/sources.list.d/*
for archive in deb.debian.org/debian snapshot.debian.org/archive/debian/20261030T120000Z; do
  echo "deb [check-valid-until=no] http://$archive sid main" >/etc/apt/sources.list
  apt-get -qq -o Acquire::Languages=none update || continue
  apt-cache madison "$1" | grep -F " $series." || continue
  apt-get -qq download "$@"
  exit
done
echo "no reachable Debian archive has $1 $series" >&2
exit 1
S
  for package in "$work"/root/tmp/*.deb; do dpkg-deb -x "$package" "$work/root"; done
}

case $server in
  rabbitmq-4.1) install_conda_rabbitmq 4.1.3-ha770c72_0 15a543c7fd2ac9392e428a7fcd9d5ec40561f6e7c525558dfd7cc84009fd9416;;
  rabbitmq-4.2) install_conda_rabbitmq 4.2.5-ha770c72_1 384e9342b759c00496f384287bd41d23ec0cc19349d7cdce9c833356493fe032;;
  rabbitmq-4.3)
    install_from_unstable rabbitmq-server libc6 libgcc-s1 libsctp1 libstdc++6 erlang-asn1 erlang-base erlang-crypto erlang-eldap erlang-eunit \
      erlang-inets erlang-mnesia erlang-os-mon erlang-public-key erlang-runtime-tools erlang-ssl erlang-syntax-tools erlang-tools erlang-xmerl;;
  ovn-26.03) install_from_unstable ovn-central ovn-common ovn-host openvswitch-common openvswitch-switch libc6;;
  *) echo "unknown server: $server" >&2; exit 1;;
esac

case $server in
  # The PID namespace stops the epmd daemon that rabbitmqctl starts.
  rabbitmq-*) unshare --pid --fork chroot "$work/root" env HOME=/tmp LANG=C.UTF-8 /usr/lib/rabbitmq/bin/rabbitmqctl version;;
  ovn-*) chroot "$work/root" sh -ec 'ovs-vswitchd --version; ovn-northd --version; ovn-controller --version';;
esac >"$work/version"
cat "$work/version"
grep -qF "$series." "$work/version"
unmount_overlay
tar -C "$work/layer" --sort=name --exclude=usr/share/doc --exclude=usr/share/man -cf "$out" usr
