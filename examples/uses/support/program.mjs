/** What every example needs: arguments, a client, graceful shutdown and retries. */
import { constants } from 'node:os'
import { setTimeout } from 'node:timers/promises'
import { ClientError, connect } from 'etcd-server/client'

const RETRY_DELAY_MS = 500
/** The gRPC statuses DEADLINE_EXCEEDED and UNAVAILABLE, as after the loss of a member. */
const TRANSIENT = [4, 14]

/** The TTL of leases: how long other processes wait after this one has crashed. */
export const TTL_SECONDS = Number(process.env.LEASE_TTL_SECONDS ?? 10)

const shutdown = new AbortController()
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => shutdown.abort(name))

/** Aborted by SIGINT, SIGTERM or SIGHUP. Its reason is the name of the signal. */
export const stopping = shutdown.signal

/** The exit code that a shell reports for a process that this signal has killed. */
export const exitCodeOf = (signalName) => 128 + constants.signals[signalName]

/** Prints the usage and exits. */
export function usage(text) {
  console.error(`usage: ${text}`)
  process.exit(2)
}

/** Runs `work` with a client, and closes the client afterwards. */
export async function main(work) {
  const etcd = connect({ endpoints: process.env.ETCDCTL_ENDPOINTS ?? 'http://127.0.0.1:2379' })
  try {
    await work(etcd)
  } catch (error) {
    const isInterrupted = stopping.aborted && error instanceof ClientError
    if (!isInterrupted) console.error(error.message)
    process.exitCode = isInterrupted ? exitCodeOf(stopping.reason) : 1
  } finally {
    await etcd.close()
  }
}

/** Waits for `delayMs`, or until the shutdown. */
export const pause = (delayMs) => setTimeout(delayMs, 0, { signal: stopping }).catch(() => {})

/** Resolves once the signal is aborted. */
export const aborted = (signal) =>
  new Promise((resolve) => {
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', resolve, { once: true })
  })

/**
 * Runs `step` until it succeeds or `signal` is aborted. A write that failed may have been applied,
 * so `step` must be idempotent.
 */
export async function retry(step, signal = stopping) {
  for (;;) {
    try {
      return await step()
    } catch (error) {
      if (signal.aborted || !TRANSIENT.includes(error.status)) throw error
      console.error(`retrying: ${error.message}`)
      await setTimeout(RETRY_DELAY_MS)
    }
  }
}

/**
 * Runs `work` with a new lease, and revokes the lease afterwards. `work` also receives a signal
 * that is aborted when the lease is lost or the shutdown begins. Resolves to undefined if that
 * has interrupted a call, and otherwise to the result of `work`.
 */
export async function withLease(etcd, work) {
  let lease
  let over = stopping
  try {
    lease = await retry(() => etcd.lease(TTL_SECONDS, { signal: stopping }))
    over = AbortSignal.any([lease.lost, stopping])
    return await work(lease, over)
  } catch (error) {
    // The server may report the loss before the next renewal does.
    const isLost = ['LEASE_NOT_FOUND', 'SESSION_EXPIRED'].includes(error.code)
    if (error instanceof ClientError && (over.aborted || isLost)) return undefined
    throw error
  } finally {
    // If no member is reachable, the lease expires.
    await lease?.revoke().catch(() => {})
  }
}
