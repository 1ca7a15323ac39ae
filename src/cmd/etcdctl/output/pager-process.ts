import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Environment } from '../session/environment.js'

/**
 * Options for less: quit if the output fits on one screen, pass colours, do not clear the screen.
 */
const LESS = 'FRX'
/** A pager command with one of these characters is run through a shell. */
const SHELL_METACHARACTERS = /[|&;<>()$`\\"'*?[#~=%]/

/** The input of a running pager. */
export interface Pager {
  readonly write: (bytes: Uint8Array) => Promise<void>
  /** Whether the pager has exited. */
  readonly hasExited?: () => boolean
  /** Closes the input and waits for the pager to exit. */
  readonly end?: () => Promise<void>
}

/** Starts the pager. Returns undefined if the program cannot be started. */
export async function startPager(
  pager: string,
  environment: Environment,
): Promise<Pager | undefined> {
  const words = SHELL_METACHARACTERS.test(pager) ? ['sh', '-c', pager] : pager.trim().split(/\s+/)
  const [program = '', ...args] = words
  const child = spawn(program, args, {
    env: { LESS, ...environment },
    stdio: ['pipe', 'inherit', 'inherit'],
  })
  const isStarted = await new Promise<boolean>((resolve) => {
    child.once('spawn', () => resolve(true)).once('error', () => resolve(false))
  })
  return isStarted ? readerOf(child) : undefined
}

function readerOf(child: ChildProcess): Pager {
  const { stdin } = child
  const ended = new Promise((resolve) => child.once('close', resolve))
  // Ctrl-C belongs to the pager while it controls the terminal.
  const ignore = (): void => undefined
  process.on('SIGINT', ignore)
  let hasExited = stdin === null
  stdin
    ?.on('error', () => undefined)
    .once('close', () => {
      hasExited = true
    })
  return {
    hasExited: () => hasExited,
    write: async (bytes) => {
      if (stdin === null || hasExited || stdin.write(bytes)) return
      await Promise.race([once(stdin, 'drain').catch(() => undefined), ended])
    },
    end: async () => {
      stdin?.end()
      await ended
      process.off('SIGINT', ignore)
    },
  }
}
