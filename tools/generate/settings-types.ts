import type { FlagDefinition } from '../../src/config/flags/flag-definition.js'
import { settingFlags } from '../../src/config/settings-argv.js'

const LINE_LENGTH = 100

const quoted = (text: string): string => `'${text}'`

function typeOf({ name, kind, choices = [] }: FlagDefinition): string {
  // One `name=url` each.
  if (name === 'initial-cluster') return 'string | readonly string[]'
  switch (kind) {
    case 'boolean':
      return 'boolean'
    case 'integer':
    case 'unsigned':
    case 'uint32':
      return 'number'
    case 'duration':
      return 'number | string'
    case 'urls':
    case 'origins':
    case 'list':
    case 'set':
      return 'readonly string[]'
    case 'gates':
      return 'Readonly<Record<string, boolean>>'
    case 'choice':
      return choices.map(quoted).join(' | ')
    default:
      return 'string'
  }
}

function settingLines([name, flag]: readonly [string, FlagDefinition]): readonly string[] {
  const shown = flag.shown ?? flag.default
  const help = flag.help === '' ? `As \`--${flag.name}\`.` : flag.help
  const text = shown === '' ? help : `${help}\nDefault \`${shown}\`.`
  const line = `  /** ${text.replaceAll('\n', ' ')} */`
  const lines = text.split('\n').map((one) => `   * ${one}`)
  const field = `  readonly ${name}?: ${typeOf(flag)} | undefined`
  return [
    ...(line.length <= LINE_LENGTH ? [line] : ['  /**', ...lines, '   */']),
    // Break the line as the formatter would.
    field.length <= LINE_LENGTH
      ? field
      : field.replace(': ', ':\n    | ').replace(/' \| /g, "'\n    | "),
  ]
}

/** Generates etcd-settings.ts from the flag table. A test checks that the file is up to date. */
export function settingsTypes(): string {
  return [
    '/**',
    ' * Made from the flag table; do not edit. To rewrite it:',
    ' * `UPDATE_GOLDEN=1 npx vitest run --project unit test/config/settings-argv.test.ts`.',
    ' */',
    '',
    '/** The flags of `etcd` as settings. A duration is a number of ms, or a text such as `5m`. */',
    'export interface EtcdSettings {',
    ...[...settingFlags].flatMap(settingLines),
    '}',
    '',
  ].join('\n')
}
