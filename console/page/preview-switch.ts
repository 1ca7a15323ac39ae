import { isSwitchedOn, saveSwitch } from './browser-storage.js'

/**
 * The switch that hides the value previews of all lists, for a screen that others can see. A
 * preview is an element with the class `preview`, and style.css hides it while the switch is off.
 */

const STORAGE_KEY = 'etcd-console.previews'
const listeners: (() => void)[] = []
let areShown = true

/** Whether lists show value previews. */
export const arePreviewsShown = (): boolean => areShown

/** Calls back whenever the user toggles the switch, for the lifetime of the page. */
export function onPreviewsToggled(listener: () => void): void {
  listeners.push(listener)
}

/** Sets the checkbox to the browser's saved choice, and saves each change. */
export function connectPreviewSwitch(checkbox: HTMLInputElement): void {
  areShown = isSwitchedOn(STORAGE_KEY)
  checkbox.checked = areShown
  checkbox.addEventListener('change', () => {
    areShown = checkbox.checked
    for (const listener of listeners) listener()
    saveSwitch(STORAGE_KEY, areShown)
  })
}
