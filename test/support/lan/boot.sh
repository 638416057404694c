#!/bin/sh
# Turns fresh namespaces into an empty machine: boot.sh FOLDER NAME PROGRAM...
# Its root is a tmpfs. Of the real machine it sees only /usr, read-only, and it can't change the kernel's settings.
set -eu
root=$1 name=$2
shift 2
mount -t tmpfs -o mode=755 machine "$root"
cd "$root"
mkdir -p dev etc/systemd/system old proc root run sys usr var/lib var/log
mkdir -m 1777 tmp var/tmp
for link in bin lib lib64 sbin; do ln -s "usr/$link" "$link"; done
ln -s ../run var/run
mount --bind -o ro /usr usr
for empty in local lib/systemd/system lib/systemd/system-generators; do mount -t tmpfs -o mode=755 empty "usr/$empty"; done
mkdir usr/local/bin

mount -t tmpfs -o mode=755 dev dev
mkdir dev/pts dev/shm
for device in full null random tty urandom zero; do
  touch "dev/$device"
  mount --bind "/dev/$device" "dev/$device"
done
ln -s /proc/self/fd dev/fd
ln -s pts/ptmx dev/ptmx
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t tmpfs -o mode=755 sys sys
mkdir -p sys/fs/cgroup
mount -o remount,ro sys

echo "$name" > etc/hostname
hostname "$name"
printf 'root:x:0:0::/root:/bin/sh\nanna:x:1000:1000::/tmp:/bin/sh\n' > etc/passwd
printf 'root:x:0:\nanna:x:1000:\n' > etc/group
printf '127.0.0.1 localhost\n10.0.0.25 mail.example.com\n' > etc/hosts
touch etc/login.defs etc/machine-id
ln -s ../usr/lib/os-release etc/os-release

# No unit of the real machine runs: the targets are empty, and the journal is the only service.
units=usr/lib/systemd/system
for target in sysinit basic network-online shutdown sockets; do printf '[Unit]\nDefaultDependencies=no\n' > "$units/$target.target"; done
printf '[Unit]\nWants=systemd-journald.service\n' > "$units/multi-user.target"
cp /usr/lib/systemd/system/systemd-journald.socket "$units"
printf '[Unit]\nDefaultDependencies=no\nRequires=%s\nAfter=%s\n[Service]\nExecStart=%s\nType=notify\nStandardOutput=null\n' \
  systemd-journald.socket systemd-journald.socket /usr/lib/systemd/systemd-journald > "$units/systemd-journald.service"
printf '[Journal]\nReadKMsg=no\nAudit=\n' > etc/systemd/journald.conf

# As process 1, it is also in a cgroup namespace, and sees only its own subtree.
if [ $$ = 1 ]; then mount -t cgroup2 cgroup2 sys/fs/cgroup; fi
pivot_root . old
umount -l /old
rmdir /old
# systemd hands credentials to a service through mount propagation. Nothing here is shared with the real machine any more.
mount --make-rshared /
echo booted
exec setpriv --bounding-set -sys_module,-sys_time,-sys_boot,-sys_rawio,-mknod,-syslog,-audit_control,-audit_read,-mac_admin \
  env -i container=test "$@"
