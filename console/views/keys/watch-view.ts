import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { countText } from '../../../src/base/format/count-text.js'
import { keyOfName, nameOfKey } from '../../../src/base/format/key-name.js'
import { MemberMetrics } from '../../../src/diagnosis/member-metrics.js'
import { writeAddress } from '../../data/address.js'
import { watchKeys } from '../../member/key-watch.js'
import { CallFailure } from '../../member/member-client.js'
import { button, h, labelled, link } from '../../page/elements.js'
import { failureBox, isAborted, repeat, type View, type ViewOptions } from '../../page/view.js'
import { EventList } from './event-list.js'
import { revisionOfTime } from './key-location.js'

const LEADER_CHECK_MS = 5000

/** Live changes of all keys with a prefix. */
export function createWatchView({ page, signal }: ViewOptions): View {
  const state = h('p', { class: 'note', role: 'status' })
  const failure = h('div')
  const list = new EventList()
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
    size: 14,
    placeholder: 'now, or 14:05',
  })
  const submit = (event: Event): void => {
    event.preventDefault()
    startRevision({ page, signal }, from.value).then(
      (rev) => page.go(writeAddress('watch', { prefix: keyOfName(prefix.value), rev })),
      (error: unknown) => failure.replaceChildren(failureBox(error)),
    )
  }
  const form = h(
    'form',
    { class: 'bar', submit },
    labelled('Prefix', prefix),
    labelled('From revision', from),
    h('button', { class: 'primary' }, 'Watch'),
  )
  const live = h('div', {}, h('div', { class: 'bar' }, pause, clear, state), failure, list.element)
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
      failure.replaceChildren()
      const watch = { page, list, state, failure, prefix: given, signal: running.signal }
      // The API takes revision 0 for "now", so a resumed watch must not ask for it again.
      void follow(watch, /^0*$/.test(rev) ? undefined : rev)
    },
  }
}

/** The first revision to watch for a typed revision or time of day. Rejects other input. */
async function startRevision(options: ViewOptions, typed: string): Promise<string> {
  const timed = await revisionOfTime(options, typed)
  return timed === undefined ? typed.replace(/[\s,]/g, '') : String(Number(timed.revision) + 1)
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

interface Watch extends ViewOptions {
  readonly list: EventList
  readonly state: HTMLElement
  readonly failure: HTMLElement
  readonly prefix: ByteString
}

/** Runs a watch, and resumes it after the last revision if the connection is lost. */
function follow(watch: Watch, start: string | undefined): Promise<void> {
  const { page, list, state, failure, prefix, signal } = watch
  const { calls } = page
  let [first, next] = [start, start]
  /** The member's latest known revision. An event up to it is a replay. */
  let known = 0
  const showWatching = (): void => {
    const text = `Watching since revision ${countText(first ?? 0)}.`
    const ahead = ` The member was only at revision ${countText(known)} when the watch began, so events before revision ${countText(next ?? 0)} will not be shown.`
    const wanted = Number(next) > known + 1 ? text + ahead : text
    if (state.textContent !== wanted) state.textContent = wanted
  }
  const receive = async (): Promise<void> => {
    for await (const update of watchKeys({ calls, signal, prefix, from: next })) {
      if (update.kind === 'compacted') {
        list.addGap(Number(next), Number(update.revision) - 1)
        if (first === next) first = update.revision
        next = update.revision
        void connect()
        return
      }
      next = update.next
      first ??= next
      if (update.kind === 'began') known = Number(update.revision)
      else {
        list.add(update.events, known)
        known = Math.max(known, Number(next) - 1)
      }
      showWatching()
    }
    throw new CallFailure('unreachable', 'The member closed the watch.')
  }
  const connect = async (): Promise<void> => {
    state.textContent = 'Connecting…'
    failure.replaceChildren()
    try {
      await receive()
    } catch (error) {
      if (signal.aborted || isAborted(error)) return
      if (error instanceof CallFailure && error.kind === 'unreachable') {
        state.textContent =
          'The connection was lost. The watch resumes when the member responds again.'
        page.whenReachable(() => void connect(), signal)
        return
      }
      state.textContent = ''
      // A sign-in creates the view again.
      await calls
        .signInAfter(error)
        .catch(() => failure.replaceChildren(failureBox(error, connect)))
    }
  }
  return connect()
}
