/** Shell completion for any command tree. */
import {
  allFlags,
  type Command,
  type CommandPath,
  commandAt,
  findCommand,
  nameOf,
} from './command.js'
import type { Flag } from './flag.js'
import { isFlagWord } from './flag-parser.js'
import { isListed, sortedCommands } from './usage.js'

export interface Candidate {
  readonly word: string
  readonly help: string
}

type Offer<Run> =
  | Readonly<{ kind: 'words'; words: readonly Candidate[] }>
  /** An argument of a command, or the value of one of its flags. */
  | Readonly<{
      kind: 'argument'
      commandPath: CommandPath<Run>
      args: readonly string[]
      begun: string
    }>
  | Readonly<{ kind: 'value'; flag: Flag; begun: string }>

/** Rejoins `--flag=value`, which bash splits into three words at the `=`. */
function rejoined(words: readonly string[]): readonly string[] {
  const whole: string[] = []
  for (const [at, word] of words.entries()) {
    const isJoined = at > 1 && words[at - 1] === '=' && isFlagWord(words[at - 2] ?? '')
    if (word === '=' && isFlagWord(words[at - 1] ?? '')) whole.push(`${whole.pop()}=`)
    else if (isJoined) whole.push(`${whole.pop()}${word}`)
    else whole.push(word)
  }
  return whole
}

const flagOf = (flags: readonly Flag[], word: string): Flag | undefined =>
  flags.find(({ name, letter }) => word === `--${name}` || word === `-${letter}`)

/** Determines how to complete the last of `words`, which may be empty. */
export function offerFor<Run>(root: Command<Run>, words: readonly string[]): Offer<Run> {
  const typed = rejoined(words)
  const begun = typed.at(-1) ?? ''
  const before = typed.slice(0, -1)
  const { commandPath, words: rest } = findCommand(root, before)
  const flags = allFlags(commandPath)
  const equals = begun.indexOf('=')
  const named = flagOf(flags, isFlagWord(begun) && equals > 0 ? begun.slice(0, equals) : '')
  if (named !== undefined) return { kind: 'value', flag: named, begun: begun.slice(equals + 1) }
  const last = flagOf(flags, before.at(-1) ?? '')
  if (last !== undefined && last.type !== 'bool') return { kind: 'value', flag: last, begun }
  if (begun.startsWith('-')) {
    const shown = flags.filter(({ deprecated, isHidden }) => !deprecated && isHidden !== true)
    return matching(
      shown.map(({ name, help }) => ({ word: `--${name}`, help })),
      begun,
    )
  }
  const commands = sortedCommands(commandAt(commandPath).commands).filter(
    (command) => isListed(command) || nameOf(command) === 'help',
  )
  if (commands.length > 0) {
    return matching(
      commands.map((command) => ({ word: nameOf(command), help: command.short })),
      begun,
    )
  }
  const args = rest.filter((word) => !isFlagWord(word))
  const { choices = [] } = commandAt(commandPath)
  if (choices.length > 0 && args.length === 0) {
    return matching(
      choices.map((word) => ({ word, help: '' })),
      begun,
    )
  }
  return { kind: 'argument', commandPath, args, begun }
}

/** The candidates that start with `begun`. */
export const matching = (
  words: readonly Candidate[],
  begun: string,
): Extract<Offer<never>, { kind: 'words' }> => ({
  kind: 'words',
  words: words.filter(({ word }) => word.startsWith(begun)),
})

export const SHELLS = ['bash', 'zsh', 'fish', 'powershell'] as const
export type Shell = (typeof SHELLS)[number]

/**
 * A shell script that runs `program __complete WORDS…` and reads one candidate per line: the word,
 * a tab and its description.
 */
export function completionScript(program: string, shell: Shell): string {
  const name = `_${program.replaceAll('-', '_')}`
  switch (shell) {
    case 'bash':
      return `# ${program} for bash: source <(${program} completion bash)
${name}() {
  local line
  COMPREPLY=()
  while IFS= read -r line; do
    COMPREPLY+=("$(printf '%q' "\${line%%$'\\t'*}")")
  done < <("\${COMP_WORDS[0]}" __complete "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F ${name} ${program}
`
    case 'zsh':
      return `#compdef ${program}
# ${program} for zsh: source <(${program} completion zsh)
${name}() {
  local line
  local -a found
  while IFS= read -r line; do
    line="\${\${line%%$'\\t'*}//:/\\\\:}:\${line#*$'\\t'}"
    found+=("\${line%:}")
  done < <(\${words[1]} __complete "\${(@)words[2,CURRENT]}" 2>/dev/null)
  if (( $#found )); then _describe ${program} found; else _files; fi
}
compdef ${name} ${program}
`
    case 'fish':
      return `# ${program} for fish: ${program} completion fish | source
function _${name}
  set -l words (commandline -opc) (commandline -ct)
  set -l found (${program} __complete $words[2..-1] 2>/dev/null)
  if test (count $found) -gt 0
    printf '%s\\n' $found
  else
    __fish_complete_path $words[-1]
  end
end
complete -c ${program} -f -a '(_${name})'
`
    case 'powershell':
      return powershellScript(program)
  }
}

/**
 * Before 7.3, PowerShell passes an empty argument only if it is quoted. It replaces the whole word
 * under the cursor, so a completed value must repeat its `--flag=` prefix.
 */
const powershellScript = (program: string): string =>
  `# ${program} for PowerShell: ${program} completion powershell | Out-String | Invoke-Expression
Register-ArgumentCompleter -Native -CommandName '${program}' -ScriptBlock {
  param($word, $command, $cursor)
  $typed = @($command.CommandElements | Where-Object { $_.Extent.EndOffset -lt $cursor } |
    ForEach-Object { if ($null -ne $_.Value) { "$($_.Value)" } else { "$_" } })
  $last = "$word"
  $passesEmpty = $PSNativeCommandArgumentPassing -in 'Standard', 'Windows'
  if ($last -eq '' -and -not $passesEmpty) { $last = '""' }
  $rest = @($typed | Select-Object -Skip 1) + $last
  $flag = if ($word -like '--*=*') { $word.Substring(0, $word.IndexOf('=') + 1) } else { '' }
  & $typed[0] __complete @rest 2>$null | ForEach-Object {
    $name, $help = $_ -split "\`t", 2
    $text = $flag + $name
    if ($text -match '[^w./:=+-]') { $text = "'" + $text.Replace("'", "''") + "'" }
    if (-not $help) { $help = $name }
    [System.Management.Automation.CompletionResult]::new($text, $name, 'ParameterValue', $help)
  }
}
`
