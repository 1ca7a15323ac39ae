// Goal: shell completion offers the right candidates. Method: command lines up to the word under
// the cursor, and bash itself with a program that prints two candidates.
import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { completionScript, offerFor } from '../../src/cli/completion.js'
import { candidateLines } from '../../src/cli/completion-commands.js'
import { etcdctl } from '../../src/cmd/etcdctl/program.js'
import { unixTest } from '../support/systems.js'

const offered = (line: string) => {
  const offer = offerFor(etcdctl, line.split(' '))
  if (offer.kind === 'words') return offer.words.map(({ word }) => word)
  return offer.kind === 'value' ? `value of --${offer.flag.name}` : `argument ${offer.args.length}`
}

test.each([
  ['ge', ['get']],
  ['member p', ['promote']],
  ['-w json lease r', ['revoke']],
  ['get --keys', ['--keys-only']],
  ['get --write-out ', 'value of --write-out'],
  ['get -w', []],
  ['get --write-out=js', 'value of --write-out'],
  ['get --write-out = js', 'value of --write-out'],
  ['get --prefix a', 'argument 0'],
  ['get a b', 'argument 1'],
])('%j: %j', (line, words) => {
  expect(offered(line)).toEqual(words)
})

unixTest('bash receives the candidates, quoted where needed', () => {
  const script = `
    etcdctl() { printf 'a b\\thelp\\nab\\t\\n'; }
    ${completionScript('etcdctl', 'bash')}
    COMP_WORDS=(etcdctl get a) COMP_CWORD=2
    _etcdctl
    printf '%s\\n' "\${COMPREPLY[@]}"`
  expect(spawnSync('bash', ['-c', script], { encoding: 'utf8' }).stdout).toBe('a\\ b\nab\n')
})

test('the PowerShell script calls the program for candidates', () => {
  const script = completionScript('etcdutl', 'powershell')
  expect(script).toContain("Register-ArgumentCompleter -Native -CommandName 'etcdutl'")
  expect(script).toContain('& $typed[0] __complete @rest')
  // The backtick before the t is PowerShell's escape character.
  expect(script).toContain('-split "`t", 2')
})

test('a completion script from etcd gets bare words and a directive', () => {
  const found = [{ word: 'get', help: 'gets' }]
  const lines = (words: typeof found, variables: NodeJS.ProcessEnv, hasHelp: boolean): string =>
    candidateLines(words, { program: 'etcdctl', environment: variables, hasHelp })
  expect(lines(found, {}, true)).toBe('get\tgets\n')
  expect(lines(found, { ETCDCTL_ACTIVE_HELP: '0' }, false)).toBe('get\n:4\n')
  expect(lines([], { ETCDCTL_ACTIVE_HELP: '0' }, false)).toBe(':0\n')
})
