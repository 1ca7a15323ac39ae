import { invariant } from '../../base/invariant.js'
import { clusteringFlags } from './clustering.js'
import { type GateName, gateEntries } from './feature-gates.js'
import { featuresFlags, unsafeFlags } from './features.js'
import type { FlagDefinition, FlagRow, FlagValues } from './flag-definition.js'
import { legacyFlags, proxyFlags } from './legacy.js'
import { memberFlags } from './member.js'
import { loggingFlags, monitoringFlags, tracingFlags } from './operation.js'
import { authFlags, securityFlags } from './security.js'

/** The groups in `--help` and the docs: those of etcd 3.7 in its order, then two legacy groups. */
const groups = [
  ['Member', memberFlags],
  ['Clustering', clusteringFlags],
  ['Security', securityFlags],
  ['Auth', authFlags],
  ['Profiling and Monitoring', monitoringFlags],
  ['Logging', loggingFlags],
  ['Distributed tracing', tracingFlags],
  ['Features', featuresFlags],
  ['Unsafe feature', unsafeFlags],
  ['v2 Proxy', proxyFlags],
  ['Flags of etcd 2.3 and 3.4', legacyFlags],
] as const

type Row = (typeof groups)[number][1][number]

/** Name of a flag of the table. */
export type FlagName = Row['name']

type ValueOfRow<One> = One extends { kind: 'choice'; choices: readonly (infer Choice)[] }
  ? Choice
  : One extends { kind: infer Kind extends keyof FlagValues }
    ? FlagValues[Kind]
    : never

/** Type of the value of the flag called `Name`. */
export type ValueOf<Name extends FlagName> = ValueOfRow<Extract<Row, { name: Name }>>

/** A definition whose name is known to be in the table. */
export type NamedFlag = FlagDefinition & { readonly name: FlagName }

const complete = (row: FlagRow & { readonly name: FlagName }): NamedFlag => ({
  default: row.kind === 'boolean' ? 'false' : '',
  help: '',
  ...row,
})

/** The flags by their heading, in the order of help and docs. */
export const flagGroups: readonly (readonly [heading: string, flags: readonly NamedFlag[]])[] =
  groups.map(([heading, rows]) => [heading, rows.map(complete)])

/** Every flag of the server by its newest name, in the same order. */
export const flagTable: readonly NamedFlag[] = flagGroups.flatMap(([, flags]) => flags)

/** A deprecated name of a setting, which is parsed like any other flag. */
export interface DeprecatedFlag extends FlagDefinition {
  readonly successor: FlagName
  /** The feature gate that it switches; its successor is then `feature-gates`. */
  readonly gate?: GateName
}

/** The deprecated names. `applyDeprecatedFlags` copies their values to the current flags. */
export const deprecatedFlags: readonly DeprecatedFlag[] = [
  ...flagTable.flatMap((flag) =>
    (flag.older ?? []).map(
      (name): DeprecatedFlag => ({
        ...flag,
        name,
        yaml: [name],
        successor: flag.name,
      }),
    ),
  ),
  ...gateEntries.flatMap(
    ([gate, { older: name, stage, help, feature }]): readonly DeprecatedFlag[] => {
      if (name === undefined) return []
      const asGate = { kind: 'boolean', successor: 'feature-gates', gate } as const
      const byDefault = String(stage === 'beta')
      return [{ name, default: byDefault, help, ...asGate, ...(feature && { feature }) }]
    },
  ),
]

/** All accepted flags, under current and deprecated names. */
export const knownFlags: readonly FlagDefinition[] = [...flagTable, ...deprecatedFlags]

const flagsByName = new Map(knownFlags.map((flag) => [flag.name, flag]))
invariant(flagsByName.size === knownFlags.length, 'a flag name must be unique')

/** Finds a flag by the name typed, without dashes; case matters. */
export function findFlag(name: string): FlagDefinition | undefined {
  return flagsByName.get(name)
}

/** The known flags sorted by name, the order in which Go visits them. */
export const flagsInNameOrder: readonly FlagDefinition[] = [...knownFlags].sort((left, right) =>
  left.name < right.name ? -1 : 1,
)
