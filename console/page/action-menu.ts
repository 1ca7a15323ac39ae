import { button, h } from './elements.js'

/**
 * A button that opens a list of buttons and links. Tab and the arrow keys move through the list,
 * and Escape closes it. `signal` aborts when the menu leaves the page.
 */
export function actionMenu(
  label: string,
  items: readonly HTMLElement[],
  signal: AbortSignal,
): HTMLElement {
  const list = h('div', { class: 'action-list', hidden: true }, ...items)
  const toggle = button(label, () => setOpen(list.hidden === true), { 'aria-expanded': 'false' })
  const menu = h('div', { class: 'action-menu' }, toggle, list)
  const setOpen = (isOpen: boolean): void => {
    list.hidden = !isOpen
    toggle.setAttribute('aria-expanded', String(isOpen))
  }
  const close = (): void => {
    setOpen(false)
    toggle.focus()
  }
  // Runs before the item's own listener, so that its dialog returns the focus to the toggle.
  for (const item of items) item.addEventListener('click', close, { capture: true })
  menu.addEventListener('keydown', (event) => {
    if (event.key === 'Escape') close()
    if (event.key !== 'ArrowDown' && event.key !== 'ArrowUp') return
    event.preventDefault()
    setOpen(true)
    const usable = items.filter((item) => !item.matches('[hidden], :disabled'))
    if (event.key === 'ArrowUp') usable.reverse()
    const at = usable.indexOf(event.target as HTMLElement)
    usable[(at + 1) % usable.length]?.focus()
  })
  const closeIfOutside = ({ target }: Event): void => {
    if (!menu.contains(target as Node)) setOpen(false)
  }
  // Not `focusout`: Safari does not focus a clicked button, so the list would close before the click.
  document.addEventListener('pointerdown', closeIfOutside, { signal })
  document.addEventListener('keyup', closeIfOutside, { signal })
  return menu
}
