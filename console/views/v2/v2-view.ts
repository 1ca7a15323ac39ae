import { toText } from '../../../src/base/bytes/byte-string.js'
import { writeAddress } from '../../data/address.js'
import { V2Keys } from '../../member/v2-keys.js'
import type { Child } from '../../page/elements.js'
import { h, link } from '../../page/elements.js'
import { showFormDialog } from '../../page/form-dialog.js'
import { live } from '../../page/live.js'
import type { Session } from '../../page/session.js'
import { loginFields } from '../../page/sign-in-dialog.js'
import type { View, ViewOptions } from '../../page/view.js'
import { signalSequence } from '../../page/view.js'
import { partsOf, v2Dialogs } from './v2-dialogs.js'
import { addressOfPath, V2NodeBox } from './v2-node-box.js'

/** Outlives the view, so that the v2 user stays signed in. */
function createKeys({ calls }: Session): V2Keys {
  return new V2Keys({
    calls,
    signIn: (submit) =>
      showFormDialog({
        title: 'Sign in to the v2 API',
        text: ['The v2 API has separate users.'],
        fields: loginFields(),
        action: 'Sign in',
        submit: ({ name = '', password = '' }) => submit(name, password),
      }),
  })
}

/** Browses the keys of the v2 API, directory by directory. */
export function createV2View(options: ViewOptions): View {
  const { page } = options
  const keys = page.session.own(createKeys)
  const frame = h('div')
  const crumbs = h('nav', { class: 'crumbs', 'aria-label': 'Parent directories' })
  const onDone = (path: string): void => {
    if (!options.signal.aborted) page.go(addressOfPath(path))
  }
  const dialogs = v2Dialogs({ page, keys, onDone })
  const nextSignal = signalSequence(options.signal)

  const follow = (path: string, signal: AbortSignal): void => {
    const box = new V2NodeBox(dialogs)
    const region = h('section', { class: 'card' })
    frame.replaceChildren(region)
    const load = async (): Promise<Child[]> => {
      box.show(await keys.read(path, { signal }))
      return [box.element]
    }
    live({ page, signal, region, load })
  }
  return {
    element: h('div', {}, h('h1', {}, 'v2 keys'), crumbs, frame),
    show({ path: bytes = '' }) {
      const parts = partsOf(toText(bytes) ?? '')
      const above = parts
        .slice(0, -1)
        .map((part, at) => link(`${part}/`, addressOfPath(parts.slice(0, at + 1).join('/'))))
      crumbs.replaceChildren(link('All keys', writeAddress('v2')), ...above)
      follow(parts.join('/'), nextSignal())
    },
  }
}
