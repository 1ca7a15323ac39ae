import { MemberMetrics } from '../../../src/diagnosis/member-metrics.js'
import { writeAddress } from '../../data/address.js'
import { type ByteString, fromBase64, toText, truncateUtf8 } from '../../data/byte-string.js'
import { countText, sizeText } from '../../data/format-numbers.js'
import { keyOfName, nameOfKey } from '../../data/keys/key-name.js'
import { readKubernetes } from '../../data/kubernetes/kubernetes-object.js'
import { watchKeys } from '../../member/key-watch.js'
import { CallFailure } from '../../member/member-client.js'
import type { WatchEvent } from '../../member/messages.js'
import { button, h, labelled, link, row, table, withColumnNames } from '../../page/elements.js'
import {
  failureBox,
  isAborted,
  type Page,
  repeat,
  type View,
  type ViewOptions,
} from '../../page/view.js'

/** Older events are dropped beyond this limit. */
const EVENTS_MAX = 500
const PREVIEW_BYTES = 200
const LEADER_CHECK_MS = 5000
const COLUMNS = ['Time', 'Change', 'Key', 'Revision', 'Value']

/** Live changes of all keys with a prefix. */
export function createWatchView({ page, signal }: ViewOptions): View {
  const state = h('p', { class: 'note', role: 'status' })
  const rows = h('div')
  const list = new EventList(rows)
  const pause = button('Pause', () => {
    list.isPaused = !list.isPaused
    pause.textContent = list.isPaused ? 'Resume' : 'Pause'
  })
  const clear = button('Clear', () => list.clear())
  const plain = { autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false' }
  const prefix = h('input', { ...plain, id: 'prefix', type: 'search', placeholder: 'all keys' })
  const from = h('input', {
    ...plain,
    id: 'from',
    inputmode: 'numeric',
    size: 8,
    placeholder: 'now',
  })
  const submit = (event: Event): void => {
    event.preventDefault()
    const rev = from.value.replace(/\D/g, '')
    page.go(writeAddress('watch', { prefix: keyOfName(prefix.value), rev }))
  }
  const form = h(
    'form',
    { class: 'bar', submit },
    labelled('Prefix', prefix),
    labelled('From revision', from),
    h('button', { class: 'primary' }, 'Watch'),
  )
  const live = h('div', {}, h('div', { class: 'bar' }, pause, clear, state), rows)
  let running = new AbortController()
  signal.addEventListener('abort', () => running.abort())
  return {
    element: h('div', {}, h('h1', {}, 'Watch'), form, leaderWarning({ page, signal }), live),
    show({ prefix: given = '', rev = '' }) {
      prefix.value = nameOfKey(given)
      from.value = rev
      running.abort()
      running = new AbortController()
      list.clear()
      const setStatus = (text: string): void => state.replaceChildren(text)
      const watch = { page, list, setStatus, prefix: given, signal: running.signal }
      void follow(watch, rev === '' ? undefined : rev)
    },
  }
}

/** A member without a leader accepts a watch, but gets no events. */
function leaderWarning({ page, signal }: ViewOptions): HTMLElement {
  const text = 'This member has no leader, so it receives no changes. '
  const more = link('Open the Cluster view', writeAddress('cluster'))
  const warning = h('p', { class: 'state failure', role: 'alert' }, text, more)
  const region = h('div')
  void repeat(LEADER_CHECK_MS, signal, async () => {
    // The watch itself reports a member that does not respond.
    const response = await page.calls.metrics(signal).catch(() => undefined)
    const hasLeader = new MemberMetrics(response?.text ?? '').value('etcd_server_has_leader')
    if (hasLeader !== 0) warning.remove()
    else if (!warning.isConnected) region.append(warning)
  })
  return region
}

interface Watch {
  readonly page: Page
  readonly list: EventList
  readonly setStatus: (text: string) => void
  readonly prefix: ByteString
  readonly signal: AbortSignal
}

/** Runs a watch, and resumes it after the last revision if the connection is lost. */
async function follow(watch: Watch, first: string | undefined): Promise<void> {
  const { page, list, setStatus, prefix, signal } = watch
  const { calls } = page
  let from = first
  setStatus('Connecting…')
  try {
    for await (const update of watchKeys({ calls, signal, prefix, from })) {
      if (update.kind === 'compacted') {
        setStatus(`Revisions before ${countText(update.revision)} have been compacted.`)
        void follow(watch, update.revision)
        return
      }
      if (update.kind === 'events') list.add(update.events)
      else setStatus(`Watching since revision ${countText(update.revision)}.`)
      from = update.next
    }
    throw new CallFailure('unreachable', 'The member closed the watch.')
  } catch (error) {
    if (signal.aborted || isAborted(error)) return
    if (error instanceof CallFailure && error.kind === 'unreachable') {
      setStatus('The connection was lost. The watch resumes when the member responds again.')
      page.whenReachable(() => void follow(watch, from), signal)
      return
    }
    setStatus('')
    // A sign-in creates the view again.
    await calls.signInAfter(error).catch(() => list.fail(failureBox(error)))
  }
}

/** Lists events, newest first. Events that arrive during a pause are shown when it ends. */
class EventList {
  readonly #region: HTMLElement
  readonly #body: HTMLElement
  #pending: HTMLElement[] = []
  #isPaused = false
  #isScheduled = false

  constructor(region: HTMLElement) {
    const frame = table('Changes', COLUMNS, [])
    this.#body = frame.querySelector('tbody') ?? frame
    this.#region = region
    this.clear()
    region.append(frame)
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  set isPaused(isPaused: boolean) {
    this.#isPaused = isPaused
    this.#drawSoon()
  }

  add(events: readonly WatchEvent[]): void {
    const time = new Date().toTimeString().slice(0, 8)
    for (const event of events.slice(-EVENTS_MAX)) {
      this.#pending.unshift(withColumnNames(eventRow(event, time), COLUMNS))
    }
    this.#pending.length = Math.min(this.#pending.length, EVENTS_MAX)
    this.#drawSoon()
  }

  clear(): void {
    this.#pending = []
    this.#body.replaceChildren()
    this.#region.querySelector('.failure')?.remove()
  }

  fail(box: HTMLElement): void {
    this.#region.prepend(box)
  }

  /** Renders at most once per frame, however fast events arrive. */
  #drawSoon(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    requestAnimationFrame(() => {
      this.#isScheduled = false
      if (this.#isPaused) return
      this.#body.prepend(...this.#pending)
      this.#pending = []
      while (this.#body.childElementCount > EVENTS_MAX) this.#body.lastElementChild?.remove()
    })
  }
}

function eventRow({ type, kv }: WatchEvent, time: string): HTMLElement {
  const key = fromBase64(kv.key)
  const value = fromBase64(kv.value)
  const isDeleted = type === 'DELETE'
  const start = toText(truncateUtf8(value, PREVIEW_BYTES))
  const isWhole = start !== undefined && value.length <= PREVIEW_BYTES
  const object = readKubernetes(value)
  const title = object === undefined ? undefined : `${object.kind} ${object.name} `
  const preview = isWhole ? start : (title ?? `${start ?? 'binary'}… `)
  const address = writeAddress('keys', { key, rev: kv.mod_revision })
  const all = link(`show all ${sizeText(value.length)}`, address)
  const isCreated = kv.create_revision === kv.mod_revision
  const change = isDeleted ? 'deleted' : isCreated ? 'created' : 'changed'
  return row(
    time,
    h('span', { class: isDeleted ? 'mark bad' : 'mark' }, change),
    link(nameOfKey(key), writeAddress('keys', { key }), { class: 'code' }),
    countText(kv.mod_revision),
    isDeleted ? '' : [h('span', { class: 'code preview' }, preview), ' ', isWhole ? '' : all],
  )
}
