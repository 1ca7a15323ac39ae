import { type Attributes, button } from './elements.js'

/** A button that ignores clicks until its action has settled. It stays focusable meanwhile. */
export function busyButton(
  text: string,
  action: () => Promise<unknown>,
  attributes: Attributes = {},
): HTMLButtonElement {
  let isBusy = false
  const click = async (): Promise<void> => {
    if (isBusy) return
    isBusy = true
    await action().finally(() => {
      isBusy = false
    })
  }
  return button(text, click, attributes)
}
