import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { scratchFile } from './servers.mjs'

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
