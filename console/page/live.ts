/** Connects regions of a view to the refresher. */

import type { ByteString } from '../../src/base/bytes/byte-string.js'
import { timeText } from '../data/format-numbers.js'
import { KeyReader } from '../member/key-reader.js'
import type { Child } from './elements.js'
import { button, h, warning } from './elements.js'
import { patch } from './patch.js'
import type { Source } from './refresher.js'
import type { ViewOptions } from './view.js'
import { failureBox } from './view.js'

/** The delay before the loading indicator appears. */
const LOADING_DELAY_MS = 250

interface LiveOptions extends ViewOptions, Pick<Source, 'intervalMs'> {
  readonly region: HTMLElement
  /** Returns the content of the region, which `patch` applies. */
  readonly load: (isRequested: boolean) => Promise<readonly Child[]>
  /** The content after an error. Default, and if it returns undefined: the error. */
  readonly explain?: (error: unknown) => Promise<readonly Child[] | undefined>
}

/** Keeps a region filled with the result of `load`. The returned function loads it at once. */
export function live(options: LiveOptions): () => void {
  const { page, signal, intervalMs, region, load, explain } = options
  region.setAttribute('aria-busy', 'true')
  const loading = setTimeout(() => {
    if (!region.hasChildNodes()) region.append(h('p', { class: 'state loading' }, 'Loading…'))
  }, LOADING_DELAY_MS)
  const show = (children: readonly Child[]): void => {
    clearTimeout(loading)
    if (signal.aborted) return
    region.removeAttribute('aria-busy')
    patch(region, children)
  }
  const refresh = page.refresher.add({
    signal,
    intervalMs,
    read: async (isRequested) => show(await load(isRequested)),
    fail: async (error) =>
      show((await explain?.(error).catch(() => undefined)) ?? [failureBox(error, refresh)]),
  })
  return refresh
}

interface LiveKeysOptions extends Omit<LiveOptions, 'load' | 'intervalMs'> {
  readonly prefix: ByteString
  /** The revision that is shown; undefined = the current one. */
  readonly revision?: string | undefined
  readonly isSerializable: boolean
  /** Reads the keys, and returns the content of the region. */
  readonly scan: () => Promise<readonly Child[]>
  /** After a longer scan, a note says that keys have changed, and the user decides. Default: 1 s. */
  readonly scanMsMax?: number
}

/** Like `live`, for content that depends on many keys. It scans them only after a write. */
export function liveKeys(options: LiveKeysOptions): void {
  const { page, signal, region, prefix, revision, isSerializable, scan, scanMsMax = 1000 } = options
  const reader = new KeyReader({ calls: page.calls, signal, isSerializable })
  let last: { revision: string; startMs: number; endMs: number } | undefined
  let content: readonly Child[] = []
  const load = async (isRequested: boolean): Promise<readonly Child[]> => {
    const now = revision ?? (await reader.currentRevision(prefix))
    if (last?.revision === now) return content
    if (last !== undefined && last.endMs - last.startMs > scanMsMax && !isRequested) {
      const text = `This result is from ${timeText(last.startMs)}, and keys have changed since. `
      return [warning(text, button('Read again', refresh)), ...content]
    }
    const startMs = Date.now()
    const scanned = await scan()
    signal.throwIfAborted()
    // `patch` takes the new nodes apart, so only the nodes on the page can be shown again.
    patch(region, scanned)
    content = [...region.childNodes]
    last = { revision: now, startMs, endMs: Date.now() }
    return content
  }
  const refresh = live({ ...options, load })
}
