#!/usr/bin/env bash
# Builds the part of the guest that does not depend on Kvorum: Debian with systemd, Docker and Compose in `root`, a kernel
# and an initrd. Usage, as root in an empty directory: build-system.sh BASE, where BASE holds Debian with Node.js.
set -euo pipefail

cp -a "$1" root
rm -rf root/usr/share/{doc,locale,info}/*
# The packages must not start their services on the host.
printf '#!/bin/sh\nexit 101\n' >root/usr/sbin/policy-rc.d && chmod +x root/usr/sbin/policy-rc.d
DEBIAN_FRONTEND=noninteractive chroot root sh -ec '
  apt-get update -qq
  apt-get install -qq -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \
    systemd systemd-sysv dbus docker.io kmod iproute2 procps curl jq sudo busybox-static dnsmasq-base
  cd /tmp && apt-get download -qq $(apt-cache depends linux-image-amd64 | sed -n "s/.*Depends: //p") && apt-get clean' >/dev/null

micromamba create --quiet --yes --prefix "$PWD/compose" --channel conda-forge --no-deps docker-compose=2 >/dev/null
install -D "$(find compose -type f -name docker-compose -size +1M -print -quit)" root/usr/libexec/docker/cli-plugins/docker-compose

dpkg-deb -x root/tmp/linux-image-*.deb kernel
rm -r root/tmp/*.deb kernel/lib/modules/*/kernel/{sound,drivers/{gpu,media,net/ethernet,net/wireless,scsi,infiniband}}
mv kernel/boot/vmlinuz-* vmlinuz
mv kernel/lib/modules root/usr/lib/
version=$(ls root/usr/lib/modules)
chroot root depmod "$version"

# The smallest initrd that mounts the disk.
mkdir -p initrd/{dev,new}
cp root/bin/busybox initrd/
echo '#!/busybox sh' >initrd/init && chmod +x initrd/init
modules=$(chroot root modprobe -S "$version" -a --show-depends virtio_pci virtio_blk crc32c_generic ext4 9p 9pnet_virtio)
for file in $(awk '/^insmod/ && !seen[$2]++ { print $2 }' <<<"$modules"); do
  cp "root$file" initrd/
  echo "/busybox insmod /${file##*/}" >>initrd/init
done
echo '/busybox mount -t devtmpfs dev /dev; /busybox mount -t ext4 /dev/vda /new; exec /busybox switch_root /new /sbin/init' >>initrd/init
(cd initrd && find . | ./busybox cpio -o -H newc) >initrd.cpio
rm -r compose kernel initrd

# Emulation is slow, so only what a scenario asks for starts.
rm -f root/etc/systemd/system/*.wants/{docker.*,containerd.*,*.timer,e2scrub*}
for unit in getty.target systemd-logind.service; do ln -sf /dev/null "root/etc/systemd/system/$unit"; done

echo 'nameserver 10.0.0.1' >root/etc/resolv.conf
echo host1 >root/etc/hostname
printf '127.0.0.1 localhost\n::1 localhost\n127.0.1.1 host1\n' >root/etc/hosts
chroot root useradd --create-home --uid 1500 ann
echo 'ann ALL=(ALL) NOPASSWD: ALL' >root/etc/sudoers.d/ann

mkdir root/share
cat >root/etc/systemd/system/scenario.service <<'UNIT'
[Unit]
Before=network.target
Wants=network.target

[Service]
Type=notify
NotifyAccess=all
OOMPolicy=continue
ExecStartPre=mount -t 9p -o trans=virtio,version=9p2000.L,msize=262144 share /share
ExecStart=bash /share/boot.sh

[Install]
WantedBy=multi-user.target
UNIT
chroot root systemctl --quiet enable scenario
