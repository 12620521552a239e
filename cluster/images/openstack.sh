#!/bin/sh
# Usage: openstack.sh BASE.tar RELEASE OUT.tar
# Builds the layer for one OpenStack release: Kolla's virtual environment with the PyPI packages pinned in
# releases/RELEASE.txt, and their files in /etc. Compilers are installed for the build, but are not included in the layer.
set -eu
here=$(cd "$(dirname "$0")" && pwd) base=$1 release=$2 out=$3
work=$(mktemp -d -p "$(dirname "$out")")
. "$here/chroot.sh"
mount_overlay "$base"
mkdir -p "$(dirname "$out")/wheels" "$work/root/wheels"
mount --bind "$(dirname "$out")/wheels" "$work/root/wheels"   # cache of downloaded and compiled wheels, shared between releases
cat /etc/ssl/certs/ca-certificates.crt >"$work/root/etc/ssl/certs/ca-certificates.crt"
# As in Kolla, use the distribution's Open vSwitch bindings, which match its daemons, and omit PyKMIP.
sed "/^ovs==\|^pykmip==/d" "$here/releases/$release.txt" >"$work/root/tmp/requirements.txt"
cp "$("$here/../uv.sh")" "$work/root/tmp/uv"
chroot "$work/root" env DEBIAN_FRONTEND=noninteractive sh -eu <<'S'
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d; chmod 755 /usr/sbin/policy-rc.d
apt-get -qq -o Acquire::Retries=3 update
apt-get -qq -y -o Acquire::Retries=3 -o APT::Install-Recommends=false -o DPkg::Use-Pty=0 install gcc libc6-dev libldap-dev libpcre2-dev libsasl2-dev libssl-dev python3-dev
venv=/var/lib/kolla/venv
export UV_CACHE_DIR=/wheels UV_LINK_MODE=copy UV_HTTP_TIMEOUT=120
/tmp/uv venv --quiet --no-project --system-site-packages --python /usr/bin/python3 "$venv"
# Some XStatic packages import pkg_resources while they are built. setuptools 82 removed that module.
echo 'setuptools<81' >/tmp/build-constraints.txt
install() { /tmp/uv pip install --quiet --python "$venv/bin/python3" --no-deps --compile-bytecode --build-constraints /tmp/build-constraints.txt "$@"; }
install --requirement /tmp/requirements.txt uwsgi==2.0.31
# Rebuild uWSGI if the cached wheel was compiled without TLS support.
"$venv/bin/uwsgi" --help | grep -q https-socket || { /tmp/uv cache clean --quiet uwsgi; install --reinstall uwsgi==2.0.31; }
"$venv/bin/uwsgi" --help | grep -q https-socket
# Copy each package's default configuration to /etc, as Kolla does.
for name in barbican cinder designate glance heat keystone manila neutron nova octavia placement; do
  mkdir -p "/etc/$name"
  [ ! -d "$venv/etc/$name" ] || cp -r "$venv/etc/$name/." "/etc/$name/"
  [ ! -f "/etc/$name/rootwrap.conf" ] || sed -i 's|^exec_dirs.*|exec_dirs=/var/lib/kolla/venv/bin,/sbin,/usr/sbin,/bin,/usr/bin,/usr/local/bin,/usr/local/sbin|' "/etc/$name/rootwrap.conf"
  chown -R "$name:$name" "/etc/$name"
done
S
unmount_overlay
tar -C "$work/layer" --sort=name -cf "$out" var/lib/kolla/venv etc/barbican etc/cinder etc/designate etc/glance etc/heat etc/keystone etc/manila etc/neutron etc/nova etc/octavia etc/placement
