/** Builds and runs the Go programs of the benchmarks. */
import { spawn, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { scratchFile } from './scratch.mjs'

/** Builds the Go program in this subdirectory of bench/ and returns its path. Exits on failure. */
export function buildGoProgram(directory) {
  const program = scratchFile(directory.replaceAll('/', '-'))
  const cwd = join(import.meta.dirname, '..', directory)
  const words = ['build', '-buildvcs=false', '-o', program, '.']
  const { status, error } = spawnSync('go', words, { cwd, stdio: 'inherit' })
  if (status === 0) return program
  process.stderr.write(`bench: could not build ${cwd} with Go: ${error?.message ?? status}\n`)
  process.exit(1)
}

/** One flag of a Go program for each property of `settings`. */
export const goFlags = (settings) =>
  Object.entries(settings).map(([name, value]) => `-${name}=${value}`)

/**
 * Runs a load generator that exchanges lines with `work`, and kills it afterwards. `nextLine`
 * rejects if the generator has exited.
 */
export async function withLoadGenerator(program, settings, work) {
  const child = spawn(program, goFlags(settings), { stdio: ['pipe', 'pipe', 'inherit'] })
  // The end of the output reports a generator that has exited.
  child.stdin.on('error', () => undefined)
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  async function nextLine() {
    const { done, value } = await lines.next()
    if (done) throw new Error('the load generator failed')
    return value
  }
  try {
    return await work({ nextLine, sendLine: (line = '') => child.stdin.write(`${line}\n`) })
  } finally {
    child.kill('SIGKILL')
  }
}
