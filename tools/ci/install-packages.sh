#!/usr/bin/env bash
# Installs the Debian packages that the tests need. Uses sudo unless it runs as root.
set -uo pipefail
export DEBIAN_FRONTEND=noninteractive
as_root() {
  if [ "$(id -u)" -eq 0 ]; then "$@"; else sudo "$@"; fi
}

as_root apt-get update -q &&
  as_root apt-get install -y -q --no-install-recommends chromium etcd-server etcd-client \
    python3-etcd python3-etcd3 python3-etcd3gw python3-grpcio python3-pip nghttp2-client wrk ruby-foreman util-linux \
    procps curl vip-manager patroni postgresql-15 iproute2 \
    faketime e2fsprogs mount dnsmasq-base etcd-discovery openssl nginx haproxy prometheus \
    age tmux zsh fish libatomic1 shellcheck gcc libc6-dev \
    $(command -v mvn >/dev/null || echo maven default-jdk-headless)
code=$?

# Debian starts the services, which would occupy the default ports.
for service in etcd etcd-discovery patroni vip-manager postgresql nginx haproxy prometheus; do
  if [ -d /run/systemd/system ]; then as_root systemctl stop "$service" 2>/dev/null; fi
  if [ -x "/etc/init.d/$service" ]; then as_root "/etc/init.d/$service" stop >/dev/null 2>&1; fi
done
exit "$code"
