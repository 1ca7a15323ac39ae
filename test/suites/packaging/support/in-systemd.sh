#!/usr/bin/env bash
# Runs a script in a real systemd that has this machine's files and none of its network: a layer over / takes all changes and
# is thrown away. Prints what the script prints. Needs root, overlayfs and systemd-nspawn (Debian: systemd-container).
# Usage: in-systemd.sh SECONDS SCRIPT [FILE...], where each FILE lies in /srv/given. SYSTEM=FOLDER takes another system's files.
set -euo pipefail
seconds=$1 script=$(realpath "$2")
shift 2
work=$(mktemp -d /var/tmp/in-systemd.XXXXXX)
trap 'rm -rf "$work"' EXIT
mkdir "$work"/{changes,work,root}
for file in "$@"; do install -D -m 644 -t "$work/changes/srv/given" "$file"; done
install -D -m 755 "$script" "$work/changes/srv/script"
chmod 755 "$work/changes" "$work/changes/srv" "$work/changes/srv/given" 2>/dev/null || true
install -D -m 644 /dev/stdin "$work/changes/etc/systemd/system/script.service" <<'UNIT'
[Unit]
After=basic.target
[Service]
Type=oneshot
Environment=DEBIAN_FRONTEND=noninteractive HOME=/root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
ExecStart=/bin/bash -c 'bash /srv/script >/srv/output 2>&1; systemctl --no-block poweroff'
UNIT
export work seconds SYSTEM=${SYSTEM:-/}
# The mount ends with its namespace.
unshare --mount bash -c '
  set -e
  mount -t overlay overlay -o "lowerdir=$SYSTEM,upperdir=$work/changes,workdir=$work/work" "$work/root"
  # It forbids services to start, where a container was made without systemd.
  rm -f "$work/root/usr/sbin/policy-rc.d"
  # The groups as this machine has them; systemd from 256 on takes the older kind only when told to.
  export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=0
  timeout "$seconds" systemd-nspawn --quiet --directory "$work/root" --boot --private-network --register=no --keep-unit \
    --machine "script$$" SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1 systemd.unit=basic.target systemd.wants=script.service >"$work/boot" 2>&1 ||
    { echo "systemd ended with $?:"; tail -n 5 "$work/boot"; }
  cat "$work/root/srv/output"
'
