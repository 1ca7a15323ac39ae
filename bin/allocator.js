const { isRuntimeTuningDisabled } = require('./runtime-tuning.js')

/** Larger blocks are returned to the system as soon as they are freed. */
const MMAP_THRESHOLD_BYTES = 128 * 1024

/**
 * Under a memory limit, re-executes this process with the allocator setting that `node bin/etcd`
 * skipped. Otherwise glibc retains tens of megabytes. Needs Node.js 22.15 or later.
 */
function restartWithAllocatorSettings() {
  if (isRuntimeTuningDisabled()) return
  const limitBytes = process.constrainedMemory()
  const isLimited = limitBytes > 0 && limitBytes < require('node:os').totalmem()
  const execve = Reflect.get(process, 'execve')
  if (!isLimited || execve === undefined || 'MALLOC_MMAP_THRESHOLD_' in process.env) return
  const words = [process.argv0, ...process.execArgv, ...process.argv.slice(1)]
  const env = { ...process.env, MALLOC_MMAP_THRESHOLD_: String(MMAP_THRESHOLD_BYTES) }
  execve(process.execPath, words, env)
}

module.exports = { restartWithAllocatorSettings }
