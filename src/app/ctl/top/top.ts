/** `etcdctl top`: what a cluster does, now or as long as it is looked at. */
import { METHODS } from '../../../client/methods.js'
import { sleep } from '../../../platform/timers.js'
import { badArguments, CommandFailure, EXIT } from '../../command-line/command-failure.js'
import { endpointsOf } from '../each-endpoint.js'
import type { Session } from '../session.js'
import { aborted, untilSignal } from '../signals.js'
import { frameLines, type Look } from './frame.js'
import { FullScreen } from './full-screen.js'
import { hotPrefixes } from './hot-prefixes.js'
import { rowOf, TOP_COLUMNS } from './rows.js'
import { samplerOf } from './sample.js'

/** More looks than that a second would be what they show, ms. */
const INTERVAL_MS_MIN = 100
/** A member that says nothing for so long is shown as down, ms. */
const TIMEOUT_MS_MIN = 1000

/** Looks at all endpoints once each interval; each look lasts at least as long as that. */
async function* looks(
  session: Session,
  intervalMs: number,
  signal: AbortSignal,
): AsyncGenerator<Look, void, void> {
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
    // Without a quorum the names stay as they were.
    Promise.all([
      ...samplers.map((sampler) => sampler(timeoutMs)),
      learnNames().catch(() => undefined),
    ])
  const onlySamples = async () => (await sampleAll()).filter((one) => one !== undefined)
  yield { samples: await onlySamples(), hot: undefined, names }
  while (!signal.aborted) {
    const turn = new AbortController()
    const watched = hotPrefixes(client, AbortSignal.any([turn.signal, signal]))
    await sleep(intervalMs, signal)
    turn.abort()
    yield { samples: await onlySamples(), hot: await watched, names }
  }
}

/** Prints what two looks show together. */
async function printOnce(session: Session, all: AsyncIterable<Look>): Promise<void> {
  let before: Look | undefined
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

async function showLive(all: AsyncIterable<Look>, left: AbortController): Promise<void> {
  const screen = new FullScreen(() => left.abort())
  try {
    const showing = (async () => {
      let before: Look | undefined
      for await (const now of all) {
        screen.show(frameLines(now, before))
        before = now
      }
    })()
    // A member that is down must not keep the person waiting.
    await Promise.race([showing, aborted(left.signal)])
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
  const left = new AbortController()
  const all = looks(session, intervalMs, left.signal)
  const isLive = console.screen !== undefined && !flags.isOn('once') && session.form === 'simple'
  if (!isLive) {
    await printOnce(session, all)
    return
  }
  // The terminal must be left as it was.
  await untilSignal((ended) => {
    ended.addEventListener('abort', () => left.abort())
    return showLive(all, left)
  })
}
