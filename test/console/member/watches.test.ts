// Goal: all watches of a page share one WebSocket and lose no event; without WebSockets, they hold
// a connection only while the page is visible. Method: a fake WebSocket that responds like a
// member.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { WatchResponse } from '../../../console/member/messages.js'
import { Watches, type WatchesOptions } from '../../../console/member/watches.js'
import { until } from '../../suites/interop/support/until.js'

type Message = Readonly<{
  create_request?: Readonly<{ key: string; start_revision?: string }>
  cancel_request?: Readonly<{ watch_id: string }>
}>

/** A mock of the browser's WebSocket, whose server side the test controls. */
class FakeSocket extends EventTarget {
  static readonly OPEN = 1
  static readonly made: FakeSocket[] = []
  static isBarred = false
  readonly url: string
  readonly protocols: readonly string[]
  readonly sent: Message[] = []
  readyState = 0

  constructor(url: URL, protocols: readonly string[]) {
    super()
    this.url = url.href
    this.protocols = protocols
    FakeSocket.made.push(this)
    setImmediate(() => {
      if (FakeSocket.isBarred) this.close()
      else {
        this.readyState = FakeSocket.OPEN
        this.dispatchEvent(new Event('open'))
      }
    })
  }
  send(text: string): void {
    this.sent.push(JSON.parse(text) as Message)
  }
  close(): void {
    if (this.readyState > 1) return
    this.readyState = 3
    setImmediate(() => this.dispatchEvent(new Event('close')))
  }
  answer(result: object): void {
    const data = JSON.stringify({ result: { header: { revision: '7' }, ...result } })
    this.dispatchEvent(new MessageEvent('message', { data }))
  }
}

const all = { key: 'AA==', range_end: 'AA==' }
const change = (mod_revision: string) => ({ events: [{ kv: { key: 'YQ==', mod_revision } }] })
let token: string | undefined
const make = (more: Partial<WatchesOptions> = {}): Watches =>
  new Watches({
    base: new URL('https://host/etcd/'),
    token: () => token,
    stream: () => expect.unreachable('no stream is needed'),
    ...more,
  })
/** Collects the revisions of changes, and why the watch ended. */
function follow(watches: Watches, end = new AbortController()) {
  const seen: (string | undefined)[] = []
  const run = async (): Promise<void> => {
    for await (const { events = [] } of watches.watch(all, end.signal)) {
      seen.push(...events.map(({ kv }) => kv.mod_revision))
    }
  }
  const ended = run().then(
    () => 'ended',
    (error: unknown) => (error instanceof Error ? error.message : String(error)),
  )
  return { seen, ended, stop: () => end.abort() }
}
const socketWith = async (sent: number, at = 0): Promise<FakeSocket> => {
  await until('the page has asked', () => FakeSocket.made[at]?.sent.length === sent)
  return FakeSocket.made[at] as FakeSocket
}

beforeEach(() => {
  token = undefined
  FakeSocket.made.length = 0
  FakeSocket.isBarred = false
  vi.stubGlobal('WebSocket', FakeSocket)
})
afterEach(() => vi.unstubAllGlobals())

test('two watches share a socket, and each gets its own events', async () => {
  const watches = make()
  const first = follow(watches)
  const socket = await socketWith(1)
  const second = follow(watches)
  await socketWith(2)
  expect([FakeSocket.made.length, socket.url]).toEqual([1, 'wss://host/etcd/v3/watch'])
  socket.answer({ created: true })
  socket.answer({ created: true, watch_id: '1' })
  socket.answer({ watch_id: '1', ...change('8') })
  socket.answer(change('9'))
  // A progress notification that belongs to no particular watch.
  socket.answer({ watch_id: '-1' })
  await until('both have theirs', () => first.seen.length === 1 && second.seen.length === 1)
  expect([first.seen, second.seen]).toEqual([['9'], ['8']])
  second.stop()
  await second.ended
  expect(socket.sent.at(-1)).toEqual({ cancel_request: { watch_id: '1' } })
  expect(socket.readyState).toBe(FakeSocket.OPEN)
  first.stop()
  await first.ended
  expect(socket.readyState).toBe(3)
})

test('a watch aborted before its creation is cancelled, and not confused with the next', async () => {
  const watches = make()
  const stays = follow(watches)
  const socket = await socketWith(1)
  const leaves = follow(watches)
  await socketWith(2)
  leaves.stop()
  await leaves.ended
  const comes = follow(watches)
  await socketWith(3)
  for (const watch_id of ['0', '1', '2']) socket.answer({ created: true, watch_id })
  expect(socket.sent.at(-1)).toEqual({ cancel_request: { watch_id: '1' } })
  socket.answer({ watch_id: '2', ...change('8') })
  await until('the change is there', () => comes.seen.length === 1)
  expect([stays.seen, leaves.seen]).toEqual([[], []])
  socket.close()
  expect(await stays.ended).toBe('The connection was lost.')
})

test('a rejected watch reports its reason, and a new login opens a new socket', async () => {
  const watches = make()
  const answers: WatchResponse[] = []
  const refused = (async () => {
    for await (const answer of watches.watch(all, new AbortController().signal))
      answers.push(answer)
  })()
  const socket = await socketWith(1)
  socket.answer({ watch_id: '-1', created: true, canceled: true, cancel_reason: 'why' })
  await refused
  expect(answers).toMatchObject([{ cancel_reason: 'why' }])
  token = 'abc.1'
  const next = follow(watches)
  expect((await socketWith(1, 1)).protocols).toEqual(['Etcd-Authorization', 'abc.1'])
  next.stop()
})

test('a watch fails when its unconsumed events exceed the limit', async () => {
  const watches = make()
  const { ended, seen } = follow(watches)
  const socket = await socketWith(1)
  socket.answer({ created: true })
  // All in one event-loop iteration, so the page cannot consume them.
  for (let revision = 8; revision < 20_000; revision++) socket.answer(change(String(revision)))
  expect(await ended).toContain('faster than the console could show them')
  expect(seen.length).toBeLessThan(20_000)
})

test('without a WebSocket, a hidden page closes its connection and later resumes the watch', async () => {
  FakeSocket.isBarred = true
  const page = Object.assign(new EventTarget(), { hidden: false })
  const look = (hidden: boolean): void => {
    page.hidden = hidden
    page.dispatchEvent(new Event('visibilitychange'))
  }
  const asked: (string | undefined)[] = []
  let open = 0
  async function* stream(
    { start_revision }: { start_revision?: string },
    signal: AbortSignal,
  ): AsyncGenerator<WatchResponse> {
    asked.push(start_revision)
    open++
    try {
      yield { header: { revision: '7' }, created: true }
      yield {
        header: { revision: '30' },
        ...change(String(Number(start_revision ?? 8) + 1)),
      } as never
      await new Promise((_, reject) => {
        signal.addEventListener('abort', () => reject(signal.reason))
      })
    } finally {
      open--
    }
  }
  const { seen, stop, ended } = follow(make({ stream, visibility: page }))
  await until('a change is there', () => seen.length === 1)
  look(true)
  await until('the connection is free', () => open === 0)
  look(false)
  await until('the next change is there', () => seen.length === 2)
  expect(asked).toEqual([undefined, '10'])
  expect(seen).toEqual(['9', '11'])
  stop()
  expect(await ended).toContain('aborted')
  expect(open).toBe(0)
})
