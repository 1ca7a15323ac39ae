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
if (process.platform === 'linux' && execve !== undefined && isPlainStart && existsSync('/bin/sh')) {
  const PATH = `${dirname(process.execPath)}:${process.env.PATH ?? '/usr/bin:/bin'}`
  execve('/bin/sh', ['sh', launcher, ...process.argv.slice(2)], { ...process.env, PATH })
}
require(launcher)
