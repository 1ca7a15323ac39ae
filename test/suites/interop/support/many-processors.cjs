// Loaded before a program of ours, which then believes that it may use eight processors, in a container too.
const fs = require('node:fs')

const { readFileSync } = fs
fs.readFileSync = (path, ...rest) =>
  path === '/sys/fs/cgroup/cpu.max' || path === '/sys/fs/cgroup/cpu/cpu.cfs_quota_us'
    ? ''
    : readFileSync(path, ...rest)
require('node:os').availableParallelism = () => 8
require('node:module').syncBuiltinESMExports()
