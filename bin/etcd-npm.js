#!/usr/bin/env node
// The `etcd` command that npm installs. npm's shims for Windows run the interpreter of the first line, so
// they cannot start bin/etcd, which begins as a shell script. Elsewhere, postinstall.js replaces this file
// with bin/etcd. If install scripts are disabled, Node.js 22.15 or later executes bin/etcd from here.
const { existsSync } = require('node:fs')
const { dirname, join } = require('node:path')

const launcher = join(__dirname, 'etcd')
const execve = Reflect.get(process, 'execve')
// The shell would drop the options of Node.js, and the channel to a parent that used `fork`.
const isPlainStart = process.execArgv.length === 0 && process.send === undefined
// `execve` closes inherited descriptors, as in `--config-file /dev/fd/3`.
const namesDescriptor = [...process.argv, ...Object.values(process.env)].some((word = '') =>
  /\/(?:dev|proc\/self)\/fd\//.test(word),
)
// Yarn Plug'n'Play keeps the package in a ZIP file, which the shell cannot read.
const canUseShell = isPlainStart && !namesDescriptor && process.versions.pnp === undefined
if (process.platform === 'linux' && execve !== undefined && canUseShell && existsSync('/bin/sh')) {
  const PATH = `${dirname(process.execPath)}:${process.env.PATH ?? '/usr/bin:/bin'}`
  execve('/bin/sh', ['sh', launcher, ...process.argv.slice(2)], { ...process.env, PATH })
}
require(launcher)
