#!/usr/bin/env bash
# Makes an installed server run under the process name etcd, which pidof looks for, through a symlink to Node.js.
# Usage: tools/package/name-node.sh DIRECTORY NODE [INSTALLED_DIRECTORY]
# DIRECTORY contains bin/etcd. INSTALLED_DIRECTORY is its final location, if that differs.
set -euo pipefail
folder=$(cd "$1" && pwd)
mkdir -p "$folder/node"
ln -sf "$2" "$folder/node/etcd"
# In bin/etcd, the lines with this prefix are run by the shell.
sed -i "\\|^':' //;|s| node \"\$0\"| '${3:-$folder}/node/etcd' \"\$0\"|" "$folder/bin/etcd"
