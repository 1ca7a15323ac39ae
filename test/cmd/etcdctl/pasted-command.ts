/** Runs `etcdctl doctor` in this process, and its suggested commands as a shell would read them. */
import { execFileSync } from 'node:child_process'
import { expect } from 'vitest'
import { runEtcdctl } from '../../../src/cmd/etcdctl/program.js'
import type { Finding } from '../../../src/diagnosis/finding.js'
import { RecordedConsole } from './recorded-console.js'

type Variables = Readonly<Record<string, string>>

const REPORTERS = ['etcdctl', 'etcdutl']
  .map((name) => `${name}() { printf '%s\\0' "$ETCDCTL_ENDPOINTS" ${name} "$@"; }`)
  .join('\n')

/** The words that bash passes to the program of a command line, and the endpoints variable. */
export function parseInShell(line: string, environment: Variables = {}) {
  const env = { PATH: process.env.PATH, ...environment }
  const output = execFileSync('bash', ['--norc', '-c', `${REPORTERS}\n${line}`], {
    env,
    encoding: 'utf8',
  })
  const [endpoints = '', ...words] = output.split('\0').slice(0, -1)
  return { endpoints, words }
}

/** A terminal in which `doctor` runs with these global flags and variables. */
export class Operator {
  readonly #flags: readonly string[]
  readonly #environment: Variables

  constructor(flags: readonly string[], environment: Variables = {}) {
    this.#flags = flags
    this.#environment = environment
  }

  async #run(words: readonly string[], environment: Variables, input = '') {
    const console = new RecordedConsole(input)
    const code = await runEtcdctl(words, { console, environment })
    return { code, stdout: console.stdout, stderr: console.stderr }
  }

  ctl(...words: readonly string[]) {
    return this.#run([...this.#flags, ...words], this.#environment)
  }

  /** The first finding whose description matches. */
  async finding(pattern: RegExp): Promise<Finding | undefined> {
    const { stdout, stderr } = await this.ctl('doctor', '-w', 'json')
    if (stdout === '') throw new Error(stderr)
    const { findings } = JSON.parse(stdout) as { readonly findings: readonly Finding[] }
    return findings.find(({ what }) => pattern.test(what))
  }

  /** Runs a command line without the flags of this operator, and returns its output. */
  async paste(line: string, input = ''): Promise<string> {
    const { endpoints, words } = parseInShell(line, this.#environment)
    expect(words[0]).toBe('etcdctl')
    const environment = { ...this.#environment, ...(endpoints && { ETCDCTL_ENDPOINTS: endpoints }) }
    const { code, stdout, stderr } = await this.#run(words.slice(1), environment, input)
    if (code !== 0) throw new Error(`${line}: ${stderr}`)
    return stdout
  }

  /** Expects the finding, pastes its commands, and expects the finding to be gone. */
  async fix(pattern: RegExp): Promise<Finding> {
    const finding = await this.finding(pattern)
    if (finding?.commands?.[0] === undefined) throw new Error(`no command for ${pattern}`)
    for (const command of finding.commands) await this.paste(command)
    expect(await this.finding(pattern)).toBeUndefined()
    return finding
  }
}
