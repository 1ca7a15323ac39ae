import { ignoringErrors } from '../member/saved-login.js'

/** Wraps `localStorage`, because even accessing that global can throw. */
export const storage = {
  getItem: (name: string): string | null => localStorage.getItem(name),
  setItem: (name: string, value: string): void => localStorage.setItem(name, value),
}

/** A setting that is on unless the user has turned it off in this browser. */
export const isSwitchedOn = (name: string): boolean =>
  ignoringErrors(() => storage.getItem(name)) !== 'off'

export const saveSwitch = (name: string, isOn: boolean): void =>
  ignoringErrors(() => storage.setItem(name, isOn ? 'on' : 'off'))
