import type { ByteString } from '../../../src/base/bytes/byte-string.js'
import { countText } from '../../../src/base/format/count-text.js'
import { writeAddress } from '../../data/address.js'
import { timeText } from '../../data/format-numbers.js'
import { KeyReader } from '../../member/key-reader.js'
import { watchKeys } from '../../member/key-watch.js'
import { isLost } from '../../member/lost-response.js'
import { CallFailure } from '../../member/responses.js'
import { bar, button, h } from '../../page/elements.js'
import { isDialogOpen } from '../../page/form-dialog.js'
import { patch } from '../../page/patch.js'
import { pause } from '../../page/refresher.js'
import type { Session } from '../../page/session.js'
import { failureBox } from '../../page/view.js'
import { EventList } from './event-list.js'

const LOST = 'The connection was lost. The watch resumes when the member responds again.'

/**
 * The watch of a session, with its events. Like a job, it continues in other views. After a lost
 * connection or a new sign-in, it resumes at the first revision that it has not received.
 */
class SessionWatch {
  readonly element: HTMLElement
  /** The address that shows the watch; undefined = none is running. */
  address: string | undefined
  readonly #session: Session
  readonly #list = new EventList()
  readonly #state = h('p', { class: 'note', role: 'status' })
  readonly #failure = h('div')
  #running = new AbortController()

  constructor(session: Session) {
    this.#session = session
    const list = this.#list
    const pauseButton = button('Pause', () => {
      list.isPaused = !list.isPaused
      pauseButton.textContent = list.isPaused ? 'Resume' : 'Pause'
    })
    const buttons = [
      pauseButton,
      button('Clear', () => list.clear()),
      button('Stop', () => this.stop()),
    ]
    this.element = h('div', {}, bar(...buttons, this.#state), this.#failure, list.element)
  }

  /** Replaces the running watch, unless it is this one. An empty `rev` means "from now on". */
  follow(prefix: ByteString, rev: string): void {
    const address = writeAddress('watch', { prefix, rev })
    if (address === this.address) return
    this.stop()
    this.address = address
    this.#running = new AbortController()
    this.#list.clear()
    // The API takes revision 0 for "now", so a resumed watch must not ask for it again.
    this.#run(prefix, /^0*$/.test(rev) ? undefined : rev)
  }

  stop(): void {
    this.address = undefined
    this.#running.abort()
    this.#failure.replaceChildren()
    this.#state.textContent = `Stopped at ${timeText()}.`
  }

  #run(prefix: ByteString, start: string | undefined): void {
    const { calls, isSignedOut } = this.#session
    const signal = AbortSignal.any([this.#session.signal, this.#running.signal])
    let [first, next] = [start, start]
    /** The member's latest known revision. An event up to it is a replay. */
    let known = 0
    const receive = async (): Promise<void> => {
      for await (const update of watchKeys({ calls, signal, prefix, from: next })) {
        if (update.kind === 'compacted') {
          this.#list.addGap(Number(next), Number(update.revision) - 1)
          if (first === next) first = update.revision
          next = update.revision
          return
        }
        next = update.next
        first ??= next
        if (update.kind === 'began') known = Number(update.revision)
        else {
          this.#list.add(update.events, known)
          known = Math.max(known, Number(next) - 1)
        }
        const ahead = ` The member was only at revision ${countText(known)} when the watch began, so events before revision ${countText(next ?? 0)} will not be shown.`
        patch(this.#state, [
          `Watching since revision ${countText(first ?? 0)}.`,
          Number(next) > known + 1 && ahead,
        ])
      }
      throw new CallFailure('unreachable', 'The member closed the watch.')
    }
    const recover = async (error: unknown): Promise<void> => {
      const needsUser = error instanceof CallFailure && error.kind === 'sign-in' && !isSignedOut
      if (signal.aborted || !(needsUser || isLost(error))) throw error
      patch(this.#state, [LOST])
      // The prompt would replace an open dialog.
      do await pause()
      while (needsUser && isDialogOpen())
      // A read prompts for a sign-in, unless the user has a new token by now.
      if (needsUser) await new KeyReader({ calls, signal }).currentRevision(prefix).catch(() => 0)
    }
    const connect = async (): Promise<void> => {
      this.#state.textContent = 'Connecting…'
      this.#failure.replaceChildren()
      try {
        while (!signal.aborted) await receive().catch(recover)
      } catch (error) {
        if (signal.aborted) return
        this.#state.textContent = ''
        this.#failure.replaceChildren(failureBox(error, connect))
      }
    }
    void connect()
  }
}

const createWatch = (session: Session): SessionWatch => new SessionWatch(session)

/** The watch belongs to the session, so it is discarded when the user changes. */
export const sessionWatchOf = (session: Session): SessionWatch => session.own(createWatch)
