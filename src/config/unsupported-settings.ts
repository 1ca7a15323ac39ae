import { IS_LINUX } from '../platform/operating-system.js'
import { type Feature, type Limitation, limitationOf } from './flags/availability.js'
import { gateEntries, isGateOn } from './flags/feature-gates.js'
import { flagTable, type NamedFlag } from './flags/flag-table.js'
import { type Notice, notice } from './sources/notice.js'
import type { Settings } from './sources/settings.js'

/** Settings that request unsupported features. Each string ends with the reason. */
interface UnsupportedSettings {
  /** Ignored with a warning. */
  readonly warned: readonly string[]
  /** These prevent startup. */
  readonly refused: readonly string[]
}

/** Node.js has SO_REUSEPORT since 22.12 and 23.1. */
const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
const CAN_REUSE_PORT = major > 23 || (major === 23 && minor >= 1) || (major === 22 && minor >= 12)

/** A boolean requests its feature only if it is explicitly set to true. */
function isRequested(settings: Settings, flag: NamedFlag): boolean {
  if (flag.kind !== 'boolean') return settings.isChanged(flag)
  return settings.isGiven(flag.name) && settings.get(flag.name) === true
}

/** Every setting that requests a feature, in command-line syntax. */
function requestedFeatures(settings: Settings): readonly (readonly [string, Feature])[] {
  const requested: (readonly [string, Feature])[] = []
  for (const flag of flagTable) {
    if (flag.feature !== undefined && isRequested(settings, flag)) {
      requested.push([`--${flag.name}`, flag.feature])
    }
  }
  for (const [gate, { feature, asksBy = true }] of gateEntries) {
    if (feature !== undefined && isGateOn(settings.get('feature-gates'), gate) === asksBy) {
      requested.push([`--feature-gates=${gate}=${asksBy}`, feature])
    }
  }
  if (settings.get('socket-reuse-port') && !(IS_LINUX && CAN_REUSE_PORT))
    requested.push(['--socket-reuse-port', 'socket-reuse-port'])
  return requested
}

/** The settings that this version does not support, grouped by reason. */
export function unsupportedSettings(settings: Settings): UnsupportedSettings {
  const namesByShortfall = new Map<Limitation, string[]>()
  for (const [name, feature] of requestedFeatures(settings)) {
    const shortfall = limitationOf(feature)
    if (shortfall === undefined) continue
    const names = namesByShortfall.get(shortfall)
    if (names === undefined) namesByShortfall.set(shortfall, [name])
    else names.push(name)
  }
  const textsOf = (effect: Limitation['effect']): readonly string[] =>
    [...namesByShortfall]
      .filter(([shortfall]) => shortfall.effect === effect)
      .map(([{ why }, names]) => `${names.join(', ')}: ${why}`)
  return { warned: textsOf('warns'), refused: textsOf('refuses') }
}

/** The single warning that lists all ignored settings. */
export function ignoredSettingsNotice(warned: readonly string[]): Notice {
  return notice('warn', 'some settings have no effect in this version', { settings: warned })
}
