import { spawn } from 'node:child_process'
import { processTimeout } from './process-timeout.js'

/** Debian's, 3.4; INTEROP_ETCDCTL puts another in its place. */
const ETCDCTL = process.env.INTEROP_ETCDCTL ?? '/usr/bin/etcdctl'

/** The result of an etcdctl run; `code` is null if a signal ended it. */
export interface Output {
  readonly stdout: string
  readonly stderr: string
  readonly code: number | null
}

export interface EtcdctlOptions {
  readonly endpoints: readonly string[]
  readonly args: readonly string[]
  /** Default: Debian's. */
  readonly program?: string
  /** Default: 3. */
  readonly api?: '2' | '3'
  readonly stdin?: string
  /** Ends it (SIGTERM) a moment after its standard output satisfies this; for commands that never end. */
  readonly enough?: (stdout: string) => boolean
  /** After this it is killed. Default: 20 s. */
  readonly timeoutMs?: number
}

/** Output is still collected for this long after `enough`, so that a surplus event is noticed. */
const AFTERMATH_MS = 150

/** Longer timeouts than etcdctl's defaults of 2 s to connect and 5 s for a response. */
export const TIMEOUT_FLAGS = ['--dial-timeout', '10s', '--command-timeout', '15s'] as const
/** The client of API 2 gives up after 2 s (2.3: after 1): a busy machine may take longer. */
export const V2_TIMEOUT_FLAGS = ['--timeout', '10s', '--total-timeout', '15s'] as const

/** etcdctl's final error when no response came in time. Its warnings about earlier attempts do not match. */
const TIMED_OUT = /^Error: +(context deadline exceeded|etcdserver: request timed out)/m

/** Runs etcdctl. Only the variables named here reach it. Output bytes are kept as latin1 characters. */
export function etcdctl(options: EtcdctlOptions): Promise<Output> {
  const {
    endpoints,
    args,
    api = '3',
    stdin = '',
    enough,
    timeoutMs = 20_000,
    program = ETCDCTL,
  } = options
  return new Promise((resolve, reject) => {
    const child = spawn(program, ['--endpoints', endpoints.join(','), ...args], {
      env: { PATH: process.env.PATH ?? '', ETCDCTL_API: api },
    })
    let stdout = ''
    let stderr = ''
    const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs)
    child.stdout.setEncoding('latin1').on('data', (text: string) => {
      stdout += text
      if (enough?.(stdout)) setTimeout(() => child.kill('SIGTERM'), AFTERMATH_MS)
    })
    child.stderr.setEncoding('latin1').on('data', (text: string) => {
      stderr += text
    })
    child.stdin.on('error', () => {})
    child.stdin.end(stdin)
    child.once('error', reject)
    child.once('close', (code) => {
      clearTimeout(timer)
      resolve({ stdout, stderr, code })
    })
  })
}

/**
 * Like `etcdctl`, but a failure throws with all output. Returns standard output without the last
 * newline.
 */
export async function mustEtcdctl(options: EtcdctlOptions): Promise<string> {
  const args = [...(options.api === '2' ? [] : TIMEOUT_FLAGS), ...options.args]
  const { stdout, stderr, code } = await etcdctl({ ...options, args })
  if (code !== 0 && options.enough === undefined) {
    const message = `etcdctl ${options.args.join(' ')} ended with ${code}: ${stdout}${stderr}`
    throw TIMED_OUT.test(stderr) ? processTimeout(message) : new Error(message)
  }
  return stdout.replace(/\n$/, '')
}
