import type { ServerUrl } from '../urls/server-url.js'
import type { Feature } from './availability.js'
import type { NumberUnit } from './number-spellings.js'

/**
 * The type of a flag's value, which determines how it is parsed.
 * - text, boolean, duration (`1h2m3s`)
 * - integer (signed 64-bit), unsigned (64-bit), uint32
 * - urls: comma-separated server URLs, sorted and deduplicated
 * - origins: `*` or comma-separated URLs, kept as strings
 * - list: comma-separated, in the given order
 * - set: comma-separated, sorted and deduplicated
 * - choice: one of `choices`
 * - gates: comma-separated `Name=true|false`
 * - address: `IP:port`, as in etcd 2.x
 * - ignored: accepts any value without effect; does not consume the next argument
 * - removed: rejects any value
 */
export type FlagKind =
  | 'text'
  | 'boolean'
  | 'duration'
  | 'integer'
  | 'unsigned'
  | 'uint32'
  | 'urls'
  | 'origins'
  | 'list'
  | 'set'
  | 'choice'
  | 'gates'
  | 'address'
  | 'ignored'
  | 'removed'

/** The value of a flag by its kind; durations are milliseconds. */
export interface FlagValues {
  readonly text: string
  readonly boolean: boolean
  readonly duration: number
  readonly integer: number
  readonly unsigned: number
  readonly uint32: number
  readonly urls: readonly ServerUrl[]
  readonly origins: readonly string[]
  readonly list: readonly string[]
  readonly set: readonly string[]
  readonly choice: string
  readonly gates: Readonly<Record<string, boolean>>
  /** `undefined` when not given. */
  readonly address: string | undefined
  readonly ignored: boolean
  readonly removed: boolean
}

/** The etcd versions whose flags were compared. `2.3` includes all earlier versions. */
export type EtcdVersion = '2.3' | '3.4' | '3.5' | '3.6' | '3.7'

/**
 * One row of the flag table. The command line, environment, YAML file, embedding settings, help and
 * docs are all derived from it.
 */
export interface FlagRow {
  /** As typed, without dashes. The environment variable is `ETCD_` + upper case with `_`. */
  readonly name: string
  readonly kind: FlagKind
  /** The default in command-line syntax. If omitted: `false` for a boolean, otherwise empty. */
  readonly default?: string
  /** The description, in full sentences. Without it, `--help` hides the flag. */
  readonly help?: string
  /** The first version of etcd that has the flag; absent = etcd has none. */
  readonly since?: EtcdVersion
  /** The last etcd version that has the flag. Omitted if etcd still has it. */
  readonly until?: EtcdVersion
  /** Any other difference from etcd, as a full sentence. */
  readonly differs?: string
  /** The flag's names in earlier etcd versions, which are still accepted. */
  readonly older?: readonly string[]
  /** Shown by `--help` instead of `default`, if the default is computed later. */
  readonly shown?: string
  /**
   * Path of keys in the YAML file; the flag's own name when absent; `false` = not settable there.
   */
  readonly yaml?: readonly [string, ...string[]] | false
  /** In the YAML file a `set` is a list rather than a comma-separated text. */
  readonly yamlList?: true
  /** Type that etcd names when the YAML value does not fit. */
  readonly goType?: string
  /** The unit of an integer flag. */
  readonly unit?: NumberUnit
  /** The legal values of a `choice`. */
  readonly choices?: readonly string[]
  /**
   * `unread`: only etcd 2 read the variable. Later versions ignore it, and other programs use the
   * name. `lenient`: etcd 3.4 was the last to read it, so an invalid value does not prevent
   * startup.
   */
  readonly variable?: 'unread' | 'lenient'
  /** The setting that replaced this one, named in the warning about its variable. */
  readonly successor?: string
  /** The feature that the flag requests, if it may be unsupported. */
  readonly feature?: Feature
}

/** A flag row with its defaults filled in. */
export interface FlagDefinition extends FlagRow {
  readonly default: string
  readonly help: string
}

/** Environment variable of a flag. */
export function environmentName(flagName: string): string {
  return `ETCD_${flagName.toUpperCase().replaceAll('-', '_')}`
}

/** Path of keys in the YAML file, or `undefined` when the file cannot set the flag. */
export function yamlPath(flag: FlagDefinition): readonly string[] | undefined {
  if (flag.yaml === false) return undefined
  if (flag.kind === 'ignored' || flag.kind === 'removed' || flag.kind === 'address')
    return undefined
  return flag.yaml ?? [flag.name]
}
