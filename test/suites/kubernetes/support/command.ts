import { spawn } from 'node:child_process'
import { resolve } from 'node:path'

/** The root of this checkout. */
export const ROOT = resolve(import.meta.dirname, '..', '..', '..', '..')

/** How much of a failed command's output its error includes. */
const ERROR_OUTPUT_CHARACTERS_MAX = 4000

/** Options of {@link run}. */
export interface RunOptions {
  /** The command's standard input. */
  readonly input?: string
  /** Variables to add to the environment. */
  readonly env?: Readonly<Record<string, string>>
}

/** Runs a program in {@link ROOT} and returns its trimmed standard output. Rejects unless it exits with code 0. */
export function run(
  program: string,
  args: readonly string[],
  { input = '', env = {} }: RunOptions = {},
): Promise<string> {
  return new Promise((done, fail) => {
    const child = spawn(program, args, { cwd: ROOT, env: { ...process.env, ...env } })
    let stdout = ''
    let stderr = ''
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      stdout += chunk
    })
    child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
      stderr += chunk
    })
    // A command that exits without reading its input is judged by its exit code.
    child.stdin.on('error', () => {}).end(input)
    child.on('error', fail).on('close', (code, signal) => {
      if (code === 0) return done(stdout.trim())
      const output = (stdout + stderr).slice(-ERROR_OUTPUT_CHARACTERS_MAX)
      fail(new Error(`${[program, ...args].join(' ')} exited with ${code ?? signal}:\n${output}`))
    })
  })
}
