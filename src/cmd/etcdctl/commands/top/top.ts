/** `etcdctl top`: shows cluster activity, once or continuously. */

import { badArguments, CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { METHODS } from '../../../../client/methods.js'
import { sleep } from '../../../../platform/timers.js'
import { endpointsOf } from '../../session/each-endpoint.js'
import type { Session } from '../../session/session.js'
import { aborted, untilSignal } from '../../session/signals.js'
import { frameLines, type Poll } from './frame.js'
import { FullScreen } from './full-screen.js'
import { hotPrefixes } from './hot-prefixes.js'
import { rowOf, TOP_COLUMNS } from './rows.js'
import { samplerOf } from './sample.js'

/** With a shorter interval, `top` would mostly measure its own polling. */
const INTERVAL_MS_MIN = 100
/** Minimum timeout after which a member is shown as down. */
const TIMEOUT_MS_MIN = 1000

/** Polls all endpoints, with a pause of `intervalMs` between polls. */
async function* polls(
  session: Session,
  intervalMs: number,
  signal: AbortSignal,
): AsyncGenerator<Poll, void, void> {
  const endpoints = await endpointsOf(session)
  const samplers = await Promise.all(endpoints.map((endpoint) => samplerOf(session, endpoint)))
  const client = await session.client()
  const timeoutMs = Math.max(
    TIMEOUT_MS_MIN,
    Math.min(intervalMs, session.flags.number('command-timeout')),
  )
  const names = new Map<bigint, string>()
  const learnNames = async (): Promise<void> => {
    const { members } = await client.call(METHODS.memberList, {}, { timeoutMs })
    names.clear()
    for (const { ID, name } of members) names.set(ID, name)
  }
  const sampleAll = () =>
    // If the member list fails, as without a quorum, the previous names are kept.
    Promise.all([
      ...samplers.map((sampler) => sampler(timeoutMs)),
      learnNames().catch(() => undefined),
    ])
  const onlySamples = async () => (await sampleAll()).filter((one) => one !== undefined)
  yield { samples: await onlySamples(), hot: undefined, names }
  while (!signal.aborted) {
    const sampling = new AbortController()
    const watched = hotPrefixes(client, AbortSignal.any([sampling.signal, signal]))
    await sleep(intervalMs, signal)
    sampling.abort()
    yield { samples: await onlySamples(), hot: await watched, names }
  }
}

/** Prints one frame, computed from two polls. */
async function printOnce(session: Session, all: AsyncIterable<Poll>): Promise<void> {
  let before: Poll | undefined
  for await (const now of all) {
    if (before === undefined) {
      before = now
      continue
    }
    const [first, second] = [before, now]
    const rows = second.samples.map((sample, at) => rowOf(sample, first.samples[at], second.names))
    session.print({
      simple: () => `${frameLines(second, first).join('\n')}\n`,
      table: () => ({ header: TOP_COLUMNS, rows }),
    })
    if (second.samples.every(({ status }) => status === undefined)) {
      throw new CommandFailure('no endpoint responds', EXIT.badConnection)
    }
    return
  }
}

async function showLive(all: AsyncIterable<Poll>, quit: AbortController): Promise<void> {
  const screen = new FullScreen(() => quit.abort())
  try {
    const showing = (async () => {
      let before: Poll | undefined
      for await (const now of all) {
        screen.show(frameLines(now, before))
        before = now
      }
    })()
    // Quit immediately, even if a poll is waiting for a member that is down.
    await Promise.race([showing, aborted(quit.signal)])
  } finally {
    screen.close()
  }
}

export async function runTop(session: Session): Promise<void> {
  const { flags, console } = session
  const intervalMs = flags.number('interval')
  if (!(intervalMs >= INTERVAL_MS_MIN)) {
    throw badArguments(`--interval must be at least ${INTERVAL_MS_MIN}ms`)
  }
  await session.settings()
  const quit = new AbortController()
  const all = polls(session, intervalMs, quit.signal)
  const isLive = console.screen !== undefined && !flags.isOn('once') && session.format === 'simple'
  if (!isLive) {
    await printOnce(session, all)
    return
  }
  // Handle signals, so that the terminal is restored on exit.
  await untilSignal((ended) => {
    ended.addEventListener('abort', () => quit.abort())
    return showLive(all, quit)
  })
}
