// Preloaded into a member. On SIGUSR2 it collects all garbage, and writes the size of the remaining
// array buffers to a file. See retained-buffers.mjs.
const { renameSync, writeFileSync } = require('node:fs')
const { setFlagsFromString } = require('node:v8')
const { runInNewContext } = require('node:vm')

process.on('SIGUSR2', () => {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc')
  // Buffers are freed in the background, and the next collection waits for that.
  collect()
  collect()
  const file = `${process.env.RETAINED_BUFFERS_FILE}-${process.pid}`
  writeFileSync(`${file}.tmp`, String(process.memoryUsage().arrayBuffers))
  renameSync(`${file}.tmp`, file)
})
