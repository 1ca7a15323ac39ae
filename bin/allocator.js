const { isRuntimeTuningDisabled } = require('./runtime-tuning.js')

/** From this memory limit on, the freed memory that glibc retains does not matter. */
const ENOUGH_BYTES = 1024 ** 3
/** Larger blocks are returned to the system as soon as they are freed. */
const MMAP_THRESHOLD_BYTES = 128 * 1024

/**
 * In a small container, re-executes this process with the allocator setting that `node bin/etcd`
 * skipped. Otherwise glibc retains tens of megabytes. Needs Node.js 22.15 or later.
 */
function restartWithAllocatorSettings() {
  if (isRuntimeTuningDisabled()) return
  const limitBytes = process.constrainedMemory()
  const isSmall = limitBytes > 0 && limitBytes < ENOUGH_BYTES
  if (!isSmall || process.execve === undefined || 'MALLOC_MMAP_THRESHOLD_' in process.env) return
  const words = [process.argv0, ...process.execArgv, ...process.argv.slice(1)]
  const env = { ...process.env, MALLOC_MMAP_THRESHOLD_: String(MMAP_THRESHOLD_BYTES) }
  process.execve(process.execPath, words, env)
}

module.exports = { restartWithAllocatorSettings }
