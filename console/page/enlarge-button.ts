import { button } from './elements.js'

/** Toggles the class `enlarged` of the card that contains the button. */
export function enlargeButton(title: string): HTMLButtonElement {
  const label = (action: string): void => {
    toggle.textContent = action
    toggle.setAttribute('aria-label', `${action} ${title}`)
  }
  const toggle = button(
    '',
    () => {
      const card = toggle.closest('.card')
      label(card?.classList.toggle('enlarged') === true ? 'Shrink' : 'Enlarge')
      card?.scrollIntoView({ block: 'nearest' })
    },
    { class: 'quiet enlarge' },
  )
  label('Enlarge')
  return toggle
}
