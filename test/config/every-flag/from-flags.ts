/** For the test of a component, whose setting should come from the flag as it does in the server. */
import { memberSettingsOf } from '../../../src/server/startup/member-settings.js'
import { configOf, given } from '../given.js'

/** The server's configuration with these flags. */
export const configWith = (...flags: readonly string[]) => configOf(given(flags))

/** The member's settings with these flags. */
export const settingsWith = (...flags: readonly string[]) =>
  memberSettingsOf(configWith(...flags), undefined)
