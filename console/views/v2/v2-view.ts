import { toText } from '../../../src/base/bytes/byte-string.js'
import { writeAddress } from '../../data/address.js'
import { V2Keys } from '../../member/v2-keys.js'
import { h, link } from '../../page/elements.js'
import { showFormDialog } from '../../page/form-dialog.js'
import type { Session } from '../../page/session.js'
import { fill, type View, type ViewOptions } from '../../page/view.js'
import { partsOf, v2Dialogs } from './v2-dialogs.js'
import { addressOfPath, V2NodeBox } from './v2-node-box.js'

const REFRESH_INTERVAL_MS = 2000
const REFRESH_INTERVAL_MS_MAX = 30_000
/** A directory is read whole, so the pause grows with the duration of the last read. */
const PAUSE_FACTOR = 20

/** Outlives the view, so that the v2 user stays signed in. */
function createKeys({ calls }: Session): V2Keys {
  return new V2Keys({
    calls,
    signIn: (submit) =>
      showFormDialog({
        title: 'Sign in to the v2 API',
        text: [h('p', {}, 'The v2 API has separate users.')],
        fields: [
          { name: 'name', label: 'User' },
          { name: 'password', label: 'Password', type: 'password', isOptional: true },
        ],
        action: 'Sign in',
        submit: ({ name = '', password = '' }) => submit(name, password),
      }),
  })
}

/** Browses the keys of the v2 API, directory by directory. */
export function createV2View(options: ViewOptions): View {
  const { page } = options
  const keys = page.session.own(createKeys)
  const region = h('section', { class: 'card' })
  const crumbs = h('nav', { class: 'crumbs', 'aria-label': 'Parent directories' })
  const onDone = (path: string): void => {
    if (!options.signal.aborted) page.go(addressOfPath(path))
  }
  const dialogs = v2Dialogs({ page, keys, onDone })
  let shown = new AbortController()

  /** Shows a node and keeps it current. After a failed refresh, `fill` reports the cause. */
  const follow = (path: string, signal: AbortSignal): void => {
    const box = new V2NodeBox(dialogs)
    const read = async (): Promise<void> => {
      const startMs = performance.now()
      box.show(await keys.read(path, { signal }))
      schedule(Math.max(REFRESH_INTERVAL_MS, PAUSE_FACTOR * (performance.now() - startMs)))
    }
    const schedule = (delayMs: number): void => {
      setTimeout(
        () => {
          if (signal.aborted) return
          if (document.hidden) schedule(REFRESH_INTERVAL_MS)
          else read().catch(() => signal.aborted || follow(path, signal))
        },
        Math.min(delayMs, REFRESH_INTERVAL_MS_MAX),
      )
    }
    void fill({ page, signal, region, load: () => read().then(() => [box.element]) })
  }
  return {
    element: h('div', {}, h('h1', {}, 'v2 keys'), crumbs, region),
    show({ path: bytes = '' }) {
      const parts = partsOf(toText(bytes) ?? '')
      const above = parts
        .slice(0, -1)
        .map((part, at) => link(`${part}/`, addressOfPath(parts.slice(0, at + 1).join('/'))))
      crumbs.replaceChildren(link('All keys', writeAddress('v2')), ...above)
      shown.abort()
      shown = new AbortController()
      follow(parts.join('/'), AbortSignal.any([options.signal, shown.signal]))
    },
  }
}
