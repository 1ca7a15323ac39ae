#!/usr/bin/env node
// The `etcdctl` command that npm installs, because its shims for Windows cannot start a shell script.
// Elsewhere, postinstall.js replaces this file with bin/etcdctl.
require(require('node:path').join(__dirname, 'etcdctl'))
