/** One run of one group on one server. It owns the processes and the files of that run. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { withLoadGenerator } from '../lib/go-program.mjs'
import { scratchFile } from '../lib/scratch.mjs'
import { OURS, startCluster } from '../lib/servers.mjs'
import { isRunning, measureUsage } from './usage.mjs'

/** @typedef {{wallMs: number, cpuMs: number, rssMB: number}} Usage */
/** @typedef {Record<string, Usage & {warm?: Usage}>} Rows by title; `warm` is from the last pass */

const QUOTA_BYTES = 8 * 2 ** 30
/** After this time, a trial with one pass of size 1 counts as hanging. */
const TRIAL_MS_MAX = 20 * 60_000
const STDERR_CHARACTERS_MAX = 2000

export const urlOf = ({ port }) => `http://127.0.0.1:${port}`

export async function kill(child, signal = 'SIGKILL') {
  if (!isRunning(child)) return
  child.kill(signal)
  await once(child, 'exit')
}

export class Trial {
  #settings
  /** @type {Rows} */
  #rows = {}
  #directory = mkdtempSync(scratchFile(`features-${process.pid}-`))
  #clusters = []
  /** The members and commands under test. A member's `child` changes when it restarts. */
  #measured = []
  /** Rejects when the trial has taken too long. */
  #timeout

  /**
   * @param kind the server under test
   * @param {{generator: string, size: number, seed: number, passes: number, selection: RegExp}} settings
   */
  constructor(kind, settings) {
    this.kind = kind
    this.isEtcd = kind.name === 'etcd'
    this.#settings = settings
  }

  /** Runs a group, stops everything that it has started, and returns the selected rows. */
  async run(group) {
    const limitMs = TRIAL_MS_MAX * Math.max(1, this.#settings.size) * this.#settings.passes
    let timer
    this.#timeout = new Promise((_, reject) => {
      timer = setTimeout(() => reject(new Error(`not finished after ${limitMs / 1000} s`)), limitMs)
    })
    try {
      await Promise.race([group(this), this.#timeout])
      return this.#rows
    } finally {
      clearTimeout(timer)
      await this.stopAll()
      rmSync(this.#directory, { recursive: true, force: true })
    }
  }

  async stopAll() {
    for (const { child } of this.#measured.splice(0)) await kill(child)
    for (const cluster of this.#clusters.splice(0)) await cluster.stop({ signal: 'SIGKILL' })
  }

  scaled(count) {
    return Math.max(1, Math.floor(count * this.#settings.size))
  }

  /** A path that is removed after the trial. */
  path(name) {
    return join(this.#directory, name)
  }

  /** The path of `etcd`, `etcdctl` or `etcdutl` of the server under test, such as etcdctl-3.7. */
  program(name) {
    const [server] = this.kind.command
    return resolve(dirname(server), basename(server).replace('etcd', name))
  }

  isSelected(title) {
    return this.#settings.selection.test(title)
  }

  /** Measures `work` if the row is selected. */
  async row(title, work) {
    if (this.isSelected(title)) await this.step(title, work)
  }

  /** A row that always runs, because later rows need its effect. Returns the result of `work`. */
  async step(title, work) {
    let result
    const run = async () => {
      try {
        result = await work()
      } catch (error) {
        throw new Error(`${title}: ${error.message}`, { cause: error })
      }
    }
    const listChildren = () => this.#measured.map(({ child }) => child)
    if (this.isSelected(title)) this.#record(title, await measureUsage(listChildren, run))
    else await run()
    return result
  }

  #record(title, usage) {
    const first = this.#rows[title]
    this.#rows[title] = first === undefined ? usage : { ...first, warm: usage }
  }

  async #start(kind, count, options) {
    const flags = [`--quota-backend-bytes=${QUOTA_BYTES}`, ...(options.flags ?? [])]
    const cluster = await startCluster(kind, count, { ...options, flags })
    this.#clusters.push(cluster)
    return cluster
  }

  /** Starts members of the server under test. The options are those of `startCluster`. */
  async startCluster(count, options = {}) {
    const cluster = await this.#start(this.kind, count, options)
    this.#measured.push(...cluster.members)
    return cluster
  }

  async startMember(options) {
    return (await this.startCluster(1, options)).members[0]
  }

  /**
   * Starts the member for a proxy or a client under test. It is not measured. Both sides get this
   * checkout's server, which leaves them more of the CPU.
   */
  async startUpstream(options = {}) {
    return (await this.#start(OURS, 1, options)).members[0]
  }

  /** Starts a process under test. Its `failure` describes how it has exited. */
  spawn(program, args, { input = '' } = {}) {
    const child = spawn(program, args, { cwd: this.#directory })
    let stderr = ''
    const keep = (text) => {
      stderr = `${stderr}${text}`.slice(-STDERR_CHARACTERS_MAX)
    }
    child.stderr.on('data', keep)
    child.on('error', keep)
    // The exit code reports a command that did not read its input.
    child.stdin.on('error', () => undefined).end(input)
    this.#measured.push({ child })
    const failure = () =>
      new Error(`${basename(program)} exited with ${child.exitCode ?? child.signalCode}: ${stderr}`)
    return { child, failure }
  }

  /** Runs a command under test to its end, and returns its output. */
  async execute(program, args, options) {
    const { child, failure } = this.spawn(program, args, options)
    const chunks = []
    child.stdout.on('data', (chunk) => chunks.push(chunk))
    const [code] = await once(child, 'close')
    if (code !== 0) throw failure()
    return Buffer.concat(chunks)
  }

  /** Runs a script once for each pass. In between, the script `clear` removes its data. */
  async loadRepeatedly(script, member, { clear, ...flags } = {}) {
    for (let pass = 0; pass < this.#settings.passes; pass++) {
      if (pass > 0 && clear !== undefined) await this.load(clear, member)
      await this.load(script, member, flags)
    }
  }

  /** Runs a script of the load generator, and measures its rows. load/main.go has the protocol. */
  load(script, member, flags = {}) {
    const { generator, size, seed } = this.#settings
    const settings = { script, endpoint: urlOf(member), size, seed, ...flags }
    return withLoadGenerator(generator, settings, async (lines) => {
      const nextLine = () => Promise.race([lines.nextLine(), this.#timeout])
      const { sendLine } = lines
      for (let line = await nextLine(); line !== 'end'; line = await nextLine()) {
        const [, verb, title] = /^(offer|start) (.+)$/.exec(line)
        if (verb === 'offer') {
          sendLine(this.isSelected(title) ? 'yes' : 'no')
          continue
        }
        await this.step(title, () => {
          sendLine()
          return nextLine()
        })
        sendLine()
      }
    })
  }
}
