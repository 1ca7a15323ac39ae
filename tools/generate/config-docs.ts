import { type Limitation, limitationOf } from '../../src/config/flags/availability.js'
import { gateEntries } from '../../src/config/flags/feature-gates.js'
import {
  environmentName,
  type FlagDefinition,
  yamlPath,
} from '../../src/config/flags/flag-definition.js'
import { flagGroups } from '../../src/config/flags/flag-table.js'

const cell = (text: string): string => text.replaceAll('|', '\\|').replaceAll('\n', ' ')

const code = (text: string): string => (text === '' ? '' : `\`${cell(text)}\``)

/** Describes what happens when an unsupported setting is used. */
function lack(shortfall: Limitation | undefined): string {
  if (shortfall === undefined) return ''
  const why = shortfall.why.replace(/^./, (first) => first.toUpperCase())
  return `**${shortfall.effect === 'warns' ? 'Warns' : 'Refuses'}**: ${why}.`
}

function effect(flag: FlagDefinition): string {
  if (flag.kind === 'ignored') return 'Accepted in silence, as by etcd.'
  return flag.kind === 'removed' ? '**Refuses**, as etcd.' : lack(limitationOf(flag.feature))
}

/** The versions of etcd that have a flag. */
function versions({ since, until, own }: FlagDefinition): string {
  if (since === undefined) return `only here, since ${own}`
  if (until === undefined) return since === '3.7' ? since : `${since} on`
  return since === until ? since : `${since} to ${until}`
}

/** Descriptions of the flags that have no help text in the flag table. */
const SPECIAL: Readonly<Record<string, string>> = {
  'config-file': 'YAML file to read all settings from.',
  version: 'Print the version and end.',
}

const olderText = (names: readonly string[]): string =>
  names.length === 0 ? '' : `Older name: ${names.map((name) => `\`--${name}\``).join(', ')}.`

const sentences = (...texts: readonly string[]): string =>
  texts
    .map(cell)
    .filter((text) => text !== '')
    .join(' ')

function flagRow(flag: FlagDefinition): string {
  const { name, help, differs = '', older = [] } = flag
  const cells = [
    `\`--${name}\``,
    code(flag.shown ?? flag.default),
    flag.variable === 'unread' ? '' : code(environmentName(name)),
    code(yamlPath(flag)?.join('.') ?? ''),
    versions(flag),
    // Only the first older name is shown. A second spelling exists only for configuration files
    // that use it.
    sentences(help || SPECIAL[name] || '', differs, effect(flag), olderText(older.slice(0, 1))),
  ]
  return `| ${cells.join(' | ')} |`
}

const gateRows: readonly string[] = gateEntries.map(([name, gate]) => {
  const older = gate.older === undefined ? [] : [gate.older]
  const meaning = sentences(gate.help, lack(limitationOf(gate.feature)), olderText(older))
  return `| \`${name}\` | ${gate.stage} | ${gate.stage === 'beta'} | ${gate.since} on | ${meaning} |`
})

/**
 * Generates docs/reference/configuration.md from the flag table. The table's test checks that the file is up
 * to date.
 */
export function configurationDocument(): string {
  const lines = [
    '# Configuration',
    '',
    'Made from the flag table in `src/config`; do not edit. To rewrite it:',
    '`UPDATE_GOLDEN=1 npx vitest run --project unit test/config/flags/flag-table.test.ts`.',
    '',
    'Each setting is a flag (`--name value`, `-name=value`), an environment variable, or a key of the',
    'YAML file named by `--config-file`; with a file, flags and variables are ignored. A flag and a',
    'variable that say different things are an error. In the file, durations are whole nanoseconds, as in',
    'etcd, or texts such as `5s`, and keys with a dot below are nested maps.',
    '',
    'Variables that only etcd 2 read, such as `ETCD_ADDR`, are passed over with a warning, as by etcd 3:',
    'other programs use these names. Their flags work. Quotes around the value of a variable, which',
    '`docker run --env-file` keeps, are no part of it, except of folders and passwords.',
    '',
    'Flags and variables also take numbers that can mean one thing only: `8GiB` and `8.589934592e+09` for',
    'bytes, `1s` where milliseconds are counted. What is refused is followed by what to write.',
    '',
    'The tables have every server flag of etcd 2.3, 3.4, 3.5, 3.6 and 3.7; "in etcd" says which of these have',
    'it. Where a flag cannot do here what it says:',
    '',
    '- **Warns**: the daemon starts and goes on without it. One line of the log names all such settings',
    '  and the reasons. No answer to a client and no stored byte depends on them.',
    '- **Refuses**: the daemon does not start. One message names all such settings and the reasons.',
    '',
    'It does so only when the flag is given and asks for what is not here: `--memory-mlock=false` does neither.',
    '',
    '## Older names',
    '',
    'etcd 3.6 gave most `--experimental-*` flags a name without that prefix, and made others',
    '[feature gates](#feature-gates); etcd 3.7 knows the new names only. Here the old ones work on, as flags,',
    'variables, keys of the file and settings of an [embedded member](embedding.md). One warning in the log',
    'names those in use and what to write. An old and a new flag for one setting are refused, as by etcd 3.6;',
    'of two variables the new one counts.',
  ]
  for (const [heading, flags] of flagGroups) {
    lines.push('', `## ${heading}`, '')
    lines.push(
      '| flag | default | environment | file | in etcd | meaning |',
      '|---|---|---|---|---|---|',
      ...flags.map(flagRow),
    )
  }
  lines.push('', '## Feature gates', '')
  lines.push(
    '`--feature-gates=Name=true,Other=false`; a repeated flag adds to the first. `AllAlpha` and `AllBeta`',
    'switch all gates of that stage that are not named. The metric `etcd_server_feature_enabled` has them all.',
    '',
    '| gate | stage | default | in etcd | meaning |',
    '|---|---|---|---|---|',
    ...gateRows,
  )
  return `${lines.join('\n')}\n`
}
