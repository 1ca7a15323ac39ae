import { type Limitation, limitationOf } from '../../src/config/flags/availability.js'
import { gateEntries } from '../../src/config/flags/feature-gates.js'
import {
  environmentName,
  type FlagDefinition,
  yamlPath,
} from '../../src/config/flags/flag-definition.js'
import { flagGroups } from '../../src/config/flags/flag-table.js'
import { protectiveFlags } from '../../src/config/protection/protective-settings.js'
import { cell, generatedNotice, paragraphs, table } from './markdown.js'

const code = (text: string): string => (text === '' ? '' : `\`${cell(text)}\``)

/** Describes what happens when an unsupported setting is used. */
function limitationText(limitation: Limitation | undefined): string {
  if (limitation === undefined) return ''
  const label = limitation.effect === 'warns' ? 'Ignored with a warning' : 'Fails to start'
  return `**${label}**: ${limitation.why}.`
}

function effect(flag: FlagDefinition): string {
  if (flag.kind === 'ignored') return 'Accepted and ignored, as in etcd.'
  if (flag.kind === 'removed') return '**Fails to start**, as in etcd.'
  return limitationText(limitationOf(flag.feature))
}

/** The versions of etcd that have a flag. */
function versions({ since, until }: FlagDefinition): string {
  if (since === undefined) return 'none'
  if (until === undefined) return `${since}+`
  return since === until ? since : `${since} to ${until}`
}

/** Descriptions of the flags that have no help text in the flag table. */
const SPECIAL: Readonly<Record<string, string>> = {
  'check-config': 'Check the settings and the files that they name, and exit.',
  'config-file': 'YAML file to read all settings from.',
  version: 'Print the version and exit.',
}

const olderText = (names: readonly string[]): string =>
  names.length === 0 ? '' : `Older name: ${names.map((name) => `\`--${name}\``).join(', ')}.`

const sentences = (...texts: readonly string[]): string =>
  texts
    .map(cell)
    .filter((text) => text !== '')
    .join(' ')

function flagRow(flag: FlagDefinition): readonly string[] {
  const { name, help, differs = '', older = [] } = flag
  return [
    `\`--${name}\``,
    code(flag.shown ?? flag.default),
    flag.variable === 'unread' ? '' : code(environmentName(name)),
    code(yamlPath(flag)?.join('.') ?? ''),
    versions(flag),
    // Only the first older name is shown. A second spelling exists only for configuration files
    // that use it.
    sentences(help || SPECIAL[name] || '', differs, effect(flag), olderText(older.slice(0, 1))),
  ]
}

const gateRows = gateEntries.map(([name, gate]) => {
  const older = gate.older === undefined ? [] : [gate.older]
  const about = sentences(gate.help, limitationText(limitationOf(gate.feature)), olderText(older))
  return [`\`${name}\``, gate.stage, String(gate.stage === 'beta'), `${gate.since}+`, about]
})

const INTRODUCTION = `This page lists every setting of the \`etcd\` server: its flag, environment variable, configuration file key and default. It covers all server flags of etcd 2.3 and 3.4 to 3.7, and the flags that this server adds.

## Flags, environment variables and the configuration file

You can give a setting in three ways:

- As a flag: \`--name value\` or \`-name=value\`.
- As an environment variable, such as \`ETCD_NAME\`. It is an error if a flag and its variable have different values.
- As a key in the YAML file named by \`--config-file\`. With a configuration file, all other flags and variables are ignored. The member fails to start if one of them asks for a [protection](#protective-settings) that the file lacks. A warning lists the others that would have changed a setting, except for variables whose key the file sets. Where a message or this manual recommends a flag or variable, set its key instead.

For example, \`etcd --config-file etcd.yml\` starts a single member with TLS for clients from this file. Several URLs can be a comma-separated string, as in etcd, or a YAML list.

\`\`\`yaml
name: m1
data-dir: /var/lib/etcd/default
listen-client-urls: https://10.0.0.1:2379,https://127.0.0.1:2379
advertise-client-urls: https://10.0.0.1:2379
enable-v2: false
auto-compaction-mode: periodic
auto-compaction-retention: 1h
client-transport-security:
  cert-file: /etc/etcd/member.crt
  key-file: /etc/etcd/member.key
\`\`\`

In the tables below, a file key with a dot stands for nested maps: \`socket-options.reuse-port\` is the key \`reuse-port\` under \`socket-options\`. An empty cell means that the setting has no such variable or key.

Quotes around the value of an environment variable are removed, because \`docker run --env-file\` passes them through. Passwords keep their quotes. A carriage return at the end of a value, from a file with CRLF line endings, is removed too, except from a password. The data, WAL and backup directories lose their quotes and surrounding spaces, also in a flag, unless a directory with that exact name exists. A path or URL with quotes or spaces around it causes a warning.

Variables that only etcd 2 read, such as \`ETCD_ADDR\`, are ignored with a warning, as in etcd 3, because other programs use the same names. The corresponding flags still work.

## Protective settings

If a flag, a variable or any part of the configuration file asks for a protection that would not be in effect, the member fails to start. The error names the setting, its source and the remedy. The protective settings are ${protectiveFlags.map(({ name }) => code(`--${name}`)).join(', ')}.

| Mistake | Example |
| --- | --- |
| The setting is ignored, and the file does not turn the protection on | \`ETCD_CLIENT_CERT_AUTH=true\` with \`--config-file\` |
| Its key is misplaced, repeated, or in a later YAML document | \`client-cert-auth\` at the top level; a second \`client-transport-security\` section |
| Its variable has another name, and that port has a certificate | \`ETCD_CA_FILE\`, which only etcd 2 read |
| The listeners cannot enforce it | See [TLS](../operate/tls.md#settings-that-fail-the-start) |

An empty value, or the default, asks for nothing. A member also fails to start if its file has no \`data-dir\`, and an ignored flag or variable names the only directory that has data.

## Check a configuration

\`etcd --check-config\` reads the flags, variables and configuration file as a start would. It also loads the certificates, keys, revocation lists and root password, and checks the backup recipients. It opens no port and writes no file, so it can run while the member does. Run it as the member's user.

A valid configuration prints \`The configuration is valid.\` and exits with 0. Otherwise the error is on standard error, and the exit code is not 0. The check does not cover the data directory, the settings of the first bootstrap, or whether ports, log files and the backup location are available.

## Sizes and durations

Flags and variables accept units and other notations where the meaning is unambiguous. A size in bytes can be written as \`8GiB\` or \`8.589934592e+09\`, and a setting in milliseconds as \`1s\`. If a value is rejected, the error message says what to write instead.

In the configuration file, a duration is either an integer number of nanoseconds, as in etcd, or a string such as \`5s\`.

## Unsupported flags

A few etcd flags request features that this server does not have. The tables mark them in one of two ways:

- **Ignored with a warning**: the member starts without the feature. One line in the server log names all such settings and the reasons. These settings affect neither responses to clients nor stored data.
- **Fails to start**: the member exits with one message that names all such settings and the reasons.

Both apply only if you set the flag to a value that requests the feature. For example, \`--memory-mlock=false\` causes no warning.

## Older names

etcd 3.6 removed the prefix from most \`--experimental-*\` flags and turned others into [feature gates](#feature-gates). etcd 3.7 accepts only the new names. This server accepts both, as flags, variables, file keys and settings of an [embedded member](../develop/embedding.md). One warning in the server log lists the old names in use and their replacements.

Passing both the old and the new flag for one setting is an error, as in etcd 3.6. If both environment variables are set, the new one takes precedence.`

const FEATURE_GATES = `Enable or disable gates with \`--feature-gates=Name=true,Other=false\`. If you repeat the flag, the lists are combined. \`AllAlpha\` and \`AllBeta\` set all gates of that stage that you do not name individually. The metric \`etcd_server_feature_enabled\` reports the state of every gate.`

const FLAG_COLUMNS = ['Flag', 'Default', 'Variable', 'File key', 'etcd versions', 'Description']

/** Generates docs/reference/configuration.md from the flag table. */
export const configurationDocument = (): string =>
  `${paragraphs([
    '# Configuration',
    generatedNotice('config-docs.ts', 'test/config/flags/flag-table.test.ts'),
    INTRODUCTION,
    ...flagGroups.flatMap(([heading, flags]) => [
      `## ${heading}`,
      table(FLAG_COLUMNS, flags.map(flagRow)),
    ]),
    '## Feature gates',
    FEATURE_GATES,
    table(['Gate', 'Stage', 'Default', 'etcd versions', 'Description'], gateRows),
  ])}\n`
