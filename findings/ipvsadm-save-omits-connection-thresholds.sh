#!/bin/sh
# ipvsadm 1.31 (Debian bookworm) runs here against the real IPVS of user-mode Linux 6.1.
#
# Expected: `ipvsadm --save` prints commands from which `ipvsadm --restore` rebuilds the whole
#   table.
# Actual: Scheduler flags, persistence, tunnel types and weights are restored, but a real server's
#   connection thresholds (-x, -y) are not. They are omitted without a warning, and after the
#   restore they are 0, which means "no limit".
# Impact: A load balancer that limited a small server to 100 connections no longer limits it after a
#   reboot.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
cd "$dir"
apt-get -qq -o APT::Sandbox::User=root download \
  ipvsadm=1:1.31-1+b1 user-mode-linux=6.1um4+b13 busybox-static libnl-3-200 libnl-genl-3-200 libpopt0 kmod libkmod2
for package in *.deb; do dpkg -x "$package" "$dir"; done
modules=$(ls usr/lib/uml/modules)
mkdir -p lib/modules
mv "usr/lib/uml/modules/$modules" lib/modules/
export LD_LIBRARY_PATH="$dir/usr/lib/x86_64-linux-gnu:$dir/lib/x86_64-linux-gnu"
ln -sf kmod bin/depmod
ln -sf kmod bin/modprobe
bin/depmod -b "$dir" "$modules"
cat > init <<GUEST
#!/bin/sh
export PATH=$dir/bin:$dir/sbin:$dir/usr/sbin LD_LIBRARY_PATH=$LD_LIBRARY_PATH
busybox mount -t proc none /proc
busybox ip link set lo up
$dir/bin/modprobe -d $dir ip_vs
$dir/bin/modprobe -d $dir ip_vs_wlc
ipvsadm -A -t 10.0.0.1:80 -s wlc -p 300
ipvsadm -a -t 10.0.0.1:80 -r 10.0.0.2:80 -m -w 3 -x 100 -y 50
ipvsadm -L -n --thresholds > $dir/before
ipvsadm --save -n > $dir/saved
ipvsadm -C
ipvsadm --restore < $dir/saved
ipvsadm -L -n --thresholds > $dir/after
busybox poweroff -f
GUEST
chmod +x init
timeout 300 env -u LD_LIBRARY_PATH usr/bin/linux.uml mem=256M rootfstype=hostfs rootflags=/ rw "init=$dir/init" con=null con0=null,fd:1 ssl=null quiet > console 2>&1 || true
for file in before saved after; do
  echo "$file:"
  cat "$file"
done
grep -Eq '10\.0\.0\.2:80 +100 +50 ' before
grep -q 'persistent 300' after
grep -Eq '10\.0\.0\.2:80 +0 +0 ' after
