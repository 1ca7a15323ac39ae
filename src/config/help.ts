import { limitationOf } from './flags/availability.js'
import { gateStates } from './flags/feature-gates.js'
import type { FlagDefinition } from './flags/flag-definition.js'
import { deprecatedFlags, flagGroups } from './flags/flag-table.js'
import { newerName } from './sources/deprecated-flags.js'

/** Printed to standard error after a usage error, and by `--help` before the flags. */
export const usageText = `Usage:

  etcd [flags]
    Run an etcd server.

  etcd --version | version
    Print the version.

  etcd -h | --help | help [command]
    Print this help, or that of a command.

  etcd --config-file
    Read all settings from this YAML file. Other flags and environment variables are then ignored.

  etcd --check-config [flags]
    Check the settings and the files that they name, and exit. Opens no port and changes nothing.

  etcd gateway start
    Run a TCP proxy for an etcd cluster.

  etcd grpc-proxy start
    Run a v3 API (gRPC) proxy for an etcd cluster.

  etcd discovery serve
    Run a discovery service for bootstrapping new clusters.

  etcd migrate-v2
    Copy the keys of the v2 API to the v3 API.
`

/** The default as help and docs show it. */
function shownDefault(flag: FlagDefinition): string {
  return `'${flag.shown ?? flag.default}'`
}

/** The help note for an unsupported flag; empty for all others. */
function remark(flag: FlagDefinition): string {
  const shortfall = limitationOf(flag.feature)
  if (shortfall === undefined) return ''
  const effect = shortfall.effect === 'warns' ? 'Ignored with a warning' : 'Rejected'
  return `\n${effect}: ${shortfall.why}.`
}

/** The gates as etcd's help has them. */
const gateLines = gateStates({}).map(
  ({ name, stage, isOn }) => `    ${name}=true|false (${stage} - default=${isOn})`,
)

/** All flags by group, for the end of `--help`. */
export function flagsText(): string {
  const parts: string[] = []
  for (const [heading, flags] of flagGroups) {
    parts.push('', `${heading}:`)
    for (const flag of flags) {
      if (flag.help === '') continue
      parts.push(`  --${flag.name} ${shownDefault(flag)}`)
      for (const line of `${flag.help}${remark(flag)}`.split('\n')) parts.push(`    ${line}`)
      if (flag.kind === 'gates') parts.push(...gateLines)
    }
  }
  parts.push('', 'Older flag names, which still work:')
  for (const flag of deprecatedFlags) {
    // List only the first deprecated name. A second spelling exists for old configuration files.
    if ((flag.older?.[0] ?? flag.name) === flag.name)
      parts.push(`  --${flag.name} = ${newerName(flag)}`)
  }
  return `${parts.join('\n')}\n`
}
