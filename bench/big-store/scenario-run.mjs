/** The scenarios of the big-store benchmark. */
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { Member } from './member.mjs'
import { options } from './options.mjs'
import { measureReturn } from './returning-member.mjs'
import { STALLED_LISTS, stalledListBytes } from './stalled-lists.mjs'

/** The mean value size of the objects in load/workloads.go. */
const OBJECT_BYTES = 13_700
const MEMORY_SAMPLE_MS = 50

/** Bytes of the values that a scenario writes. */
export const valueBytesOf = (scenario) =>
  ({
    sizes: 4 * options.putMebibytes * 2 ** 20,
    'list-large': 42_000_000,
    'list-stalled': 10_000_000,
    'list-latency': 10_000_000,
    store: 1.5 * options.objects * OBJECT_BYTES,
    return: options.returnGigabytes * 1e9,
    scale: options.gigabytes * 1e9,
  })[scenario]

/** A follower can be down only in a cluster of three. */
export const memberCountOf = (scenario) => (scenario === 'return' ? 3 : options.members)

/** The stat file of the block device that holds `directory`, or '' if it is not to be used. */
function deviceStatOf(directory) {
  const device = execFileSync('stat', ['-c', '%Hd:%Ld', directory], { encoding: 'utf8' }).trim()
  const file = `/sys/dev/block/${device}/stat`
  return existsSync(file) && !options.sharedDisk ? file : ''
}

/** One scenario on a new cluster. */
export class ScenarioRun {
  #kind
  #scenario
  #directory
  #generator
  #members = []
  #results = []

  constructor({ kind, scenario, directory, generator }) {
    this.#kind = kind
    this.#scenario = scenario
    this.#directory = directory
    this.#generator = generator
  }

  /** Returns the results, with the failure that ended the scenario early, if any. */
  async run() {
    let peakBytes = 0
    const sampler = setInterval(() => {
      peakBytes = Math.max(peakBytes, ...this.#members.map((member) => member.anonymousBytes))
    }, MEMORY_SAMPLE_MS)
    try {
      await this.#runSteps()
      this.#report({ name: 'peak anonymous memory', value: peakBytes / 1e6, unit: 'MB' })
      return { results: this.#results }
    } catch (failure) {
      return { results: this.#results, failure }
    } finally {
      clearInterval(sampler)
      await this.stop()
    }
  }

  /** Kills the members and deletes their data. */
  async stop() {
    await Promise.all(this.#members.map((member) => member.remove()))
  }

  async #runSteps() {
    while (this.#members.length < memberCountOf(this.#scenario)) await this.#createMember()
    for (const member of this.#members) member.start(this.#members)
    for (const member of this.#members) await member.waitUntilHealthy()
    await this.#members[0].checkTlsParameters()
    if (this.#scenario === 'return') return this.#returnFollower()
    if (this.#scenario === 'scale') {
      await this.#load('scale-fill')
      await this.#restart()
      await this.#load('scale-save')
      if (options.catchUp) await this.#catchUp()
      await this.#load('scale-reclaim')
      return
    }
    await this.#load(this.#scenario)
    if (this.#scenario === 'list-stalled') {
      const value = (await stalledListBytes(await this.#leader())) / 1e6
      this.#report({
        name: `memory for ${STALLED_LISTS} stalled lists of 10 MB`,
        value,
        unit: 'MB',
      })
    }
    if (!this.#scenario.startsWith('list')) await this.#restart()
  }

  async #createMember() {
    const settings = {
      directory: this.#directory,
      isTls: options.tls && this.#scenario !== 'return',
    }
    this.#members.push(await Member.create(this.#kind, `m${this.#members.length}`, settings))
    return this.#members.at(-1)
  }

  #report(result) {
    this.#results.push(result)
    const { name, value, unit } = result
    process.stderr.write(`  ${this.#kind.name}: ${name}: ${Math.round(value)} ${unit}\n`)
  }

  async #time(name, work) {
    const startMs = performance.now()
    await work()
    this.#report({ name, value: performance.now() - startMs, unit: 'ms' })
  }

  async #leader() {
    for (const member of this.#members.filter(({ isRunning }) => isRunning)) {
      const { header, leader } = await member.call('maintenance/status')
      if (header.member_id === leader) return member
    }
    throw new Error('the cluster has no leader')
  }

  async #load(workload) {
    await (await this.#startLoad(workload)).ended
  }

  /** `ready` resolves at the workload's first line, and `stop` closes its standard input. */
  async #startLoad(workload) {
    const liveBytes = { scale: valueBytesOf('scale') / 2, return: valueBytesOf('return') }
    const objects = liveBytes[this.#scenario] / OBJECT_BYTES || options.objects
    const words = [
      `-endpoint=${(await this.#leader()).loadUrl}`,
      `-pids=${this.#members.map(({ pid }) => pid)}`,
      `-device-stat=${deviceStatOf(this.#directory)}`,
      `-objects=${Math.ceil(objects / 100) * 100}`,
      `-put-bytes=${Math.round(options.putMebibytes * 2 ** 20)}`,
      workload,
    ]
    const child = spawn(this.#generator, words, { stdio: ['pipe', 'pipe', 'inherit'] })
    const lines = createInterface(child.stdout)
    lines.on('line', (line) => line !== '' && this.#report(JSON.parse(line)))
    const ended = once(child, 'close').then(([code, signal]) => {
      if (code !== 0) throw new Error(`the workload ${workload} exited with ${signal ?? code}`)
    })
    const ready = Promise.race([once(lines, 'line'), ended.catch(() => undefined)])
    return { ready, ended, stop: () => child.stdin.end() }
  }

  async #returnFollower() {
    await this.#load('return-fill')
    const results = await measureReturn({
      members: this.#members,
      leader: await this.#leader(),
      missWrites: () => this.#load('return-missed'),
      startLoad: async () => {
        const { ready, ended, stop } = await this.#startLoad('return-steady')
        await ready
        return () => {
          stop()
          return ended
        }
      },
    })
    for (const result of results) this.#report(result)
  }

  async #restart() {
    const [member] = this.#members
    await member.kill()
    await this.#time('restart after kill -9', () => {
      member.start(this.#members)
      return member.waitUntilHealthy()
    })
  }

  /** Adds a learner, waits until it has the leader's revision, and removes it again. */
  async #catchUp() {
    const leader = await this.#leader()
    const { header } = await leader.call('maintenance/status')
    const learner = await this.#createMember()
    let added
    // A leader rejects new members for a few seconds after one of its peers has reconnected.
    await leader.waitUntil('ready to add a member', async () => {
      const request = { peerURLs: [learner.peerUrl], isLearner: true }
      added = await leader.call('cluster/member/add', request)
      return true
    })
    await this.#time('catch-up of a new member', () => {
      learner.start(this.#members, 'existing')
      return learner.waitUntil('caught up', async () => {
        const status = await learner.call('maintenance/status')
        return Number(status.header.revision) >= Number(header.revision)
      })
    })
    await this.#members.pop().remove()
    await leader.call('cluster/member/remove', { ID: added.member.ID })
  }
}
