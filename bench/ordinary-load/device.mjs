/** An ext4 file system on its own loop device, so that the kernel counts only one member's writes. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmdirSync, rmSync } from 'node:fs'
import { basename } from 'node:path'
import { scratchFile } from '../lib/scratch.mjs'

const run = (program, ...words) => execFileSync(program, words, { encoding: 'utf8' }).trim()

/** Needs root. The file system is unmounted by `remove`, or on SIGINT. */
export function mountDevice() {
  const directory = mkdtempSync(scratchFile('device-'))
  const image = `${directory}.img`
  try {
    run('truncate', '--size=4G', image)
    // Lazy initialization would write in the background.
    run('mkfs.ext4', '-q', '-E', 'lazy_itable_init=0,lazy_journal_init=0', image)
    run('mount', '-o', 'loop', image, directory)
  } finally {
    rmSync(image, { force: true })
  }
  const statistics = `/sys/block/${basename(run('findmnt', '-no', 'SOURCE', directory))}/stat`

  function counters() {
    run('sync', '--file-system', directory)
    const fields = readFileSync(statistics, 'utf8').trim().split(/\s+/).map(Number)
    return { writes: fields[4], kibibytes: fields[6] / 2, flushes: fields[15] }
  }
  function remove() {
    process.off('SIGINT', onInterrupt)
    run('umount', '--lazy', directory)
    rmdirSync(directory)
  }
  function onInterrupt() {
    remove()
    process.exit(130)
  }
  process.on('SIGINT', onInterrupt)
  return { directory, counters, remove }
}
