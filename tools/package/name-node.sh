#!/usr/bin/env bash
# Lets the daemon of an installation run under the name etcd, which pidof looks for, with the Node.js at a fixed place.
# Usage: tools/package/name-node.sh FOLDER NODE [FOLDER_LATER], where FOLDER has bin/etcd, and may lie elsewhere later.
set -euo pipefail
folder=$(cd "$1" && pwd)
mkdir -p "$folder/node"
ln -sf "$2" "$folder/node/etcd"
# The lines that begin like this are the shell's.
sed -i "\\|^':' //;|s| node \"\$0\"| ${3:-$folder}/node/etcd \"\$0\"|" "$folder/bin/etcd"
