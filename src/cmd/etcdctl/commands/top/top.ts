/** `etcdctl top`: shows cluster activity, once or continuously. */

import { badArguments, CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { METHODS } from '../../../../client/methods.js'
import { BUSIEST_CLIENTS_LIMIT } from '../../../../diagnosis/client-groups.js'
import { sleep } from '../../../../platform/timers.js'
import type { Member } from '../../../../wire/rpc.js'
import { reasonOf } from '../../session/each-endpoint.js'
import type { Session } from '../../session/session.js'
import { aborted, untilSignal } from '../../session/signals.js'
import { ClientLister } from '../clients/client-lists.js'
import { frameLines, type Poll, rowsOf } from './frame.js'
import { FullScreen } from './full-screen.js'
import { type HotPrefixes, hotPrefixes } from './hot-prefixes.js'
import { TOP_COLUMNS } from './rows.js'
import { type Sample, type Sampler, samplerOf } from './sample.js'

/** With a shorter interval, `top` would mostly measure its own polling. */
const INTERVAL_MS_MIN = 100
/** Minimum time that the live view waits for a member. */
const TIMEOUT_MS_MIN = 1000

/** Polls all endpoints, with a pause of `intervalMs` between polls. */
async function* polls(
  session: Session,
  { intervalMs, timeoutMs }: Readonly<{ intervalMs: number; timeoutMs: number }>,
  signal: AbortSignal,
): AsyncGenerator<Poll, void, void> {
  const settings = await session.settings()
  const isCluster = session.flags.isOn('cluster')
  const client = session.connectTo(settings, { isQuiet: true })
  const samplers = new Map<string, Promise<Sampler>>()
  let members: readonly Member[] = []
  /** Uses a serializable list, which needs no quorum. A failure keeps the previous list. */
  const listMembers = async (): Promise<void> => {
    const response = await client.call(METHODS.memberList, {}, { timeoutMs }).catch(() => undefined)
    members = response?.members.toSorted((a, b) => (a.name < b.name ? -1 : 1)) ?? members
  }
  const sample = async (endpoint: string): Promise<Sample> => {
    const sampler = samplers.get(endpoint) ?? samplerOf(session, endpoint)
    samplers.set(endpoint, sampler)
    return (await sampler)(timeoutMs)
  }
  // The lister makes two attempts, and must not take longer than a sample.
  const listing = { limit: BUSIEST_CLIENTS_LIMIT, timeoutMs: timeoutMs / 2 }
  const lister = new ClientLister(session, client, listing)
  const poll = async (hot?: HotPrefixes): Promise<Poll> => {
    const urls = isCluster ? members.flatMap(({ clientURLs }) => clientURLs) : []
    const endpoints = urls.length > 0 ? urls : settings.endpoints
    const [samples, clients] = await Promise.all([
      Promise.all(endpoints.map(sample)),
      members.length > 0 ? lister.list(members).catch(reasonOf) : undefined,
      listMembers(),
    ])
    return { samples, hot, clients, members, isCluster }
  }
  if (isCluster) await listMembers()
  yield await poll()
  while (!signal.aborted) {
    const sampling = new AbortController()
    const watched = hotPrefixes(client, AbortSignal.any([sampling.signal, signal]))
    await sleep(intervalMs, signal)
    sampling.abort()
    yield await poll(await watched)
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
    session.print({
      simple: () => `${frameLines(second, first).join('\n')}\n`,
      table: () => ({ header: TOP_COLUMNS, rows: rowsOf(second, first) }),
    })
    if (second.samples.every(({ status }) => status === undefined)) {
      const isRunning = second.samples.some(
        (one) => (one.metrics ?? one.startupState) !== undefined,
      )
      const message = isRunning ? 'no endpoint reports its status' : 'no endpoint responds'
      throw new CommandFailure(message, EXIT.badConnection)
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
  const isLive = console.screen !== undefined && !flags.isOn('once') && session.format === 'simple'
  const commandTimeoutMs = flags.number('command-timeout')
  // One slow member must not freeze the live view of the others.
  const liveTimeoutMs = Math.max(TIMEOUT_MS_MIN, Math.min(intervalMs, commandTimeoutMs))
  const timeoutMs = isLive ? liveTimeoutMs : commandTimeoutMs
  const all = polls(session, { intervalMs, timeoutMs }, quit.signal)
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
