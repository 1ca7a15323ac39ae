/** A member with its own network namespace and file system. Only for use inside `unshare`. */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { mkdirSync, openSync, rmSync, statfsSync } from 'node:fs'
import { join } from 'node:path'

/** Reserved for documentation (RFC 5737). */
const SUBNET = '192.0.2'
const DISK_SIZE = '400M'
/** `fillDisk` writes only this much and allocates the rest, so that it takes little memory. */
const WRITTEN_BYTES = 1024 ** 2

const run = (program, ...words) => execFileSync(program, words)
const ip = (words) => run('ip', ...words.split(' '))

/** Creates the bridge between the machines and the client. */
export function createNetwork() {
  mkdirSync('/run/netns', { recursive: true })
  run('mount', '-t', 'tmpfs', 'tmpfs', '/run/netns')
  ip('link set lo up')
  ip('link add name switch up type bridge')
  ip(`address add ${SUBNET}.100/24 dev switch`)
}

export class Machine {
  #mountPoint
  #process

  constructor(number, directory) {
    const name = `m${number}`
    this.name = name
    this.address = `${SUBNET}.${number}`
    this.clientUrl = `http://${this.address}:2379`
    this.peerUrl = `http://${this.address}:2380`
    ip(`netns add ${name}`)
    ip(`link add name ${name} up master switch type veth peer name eth0 netns ${name}`)
    ip(`-n ${name} address add ${this.address}/24 dev eth0`)
    for (const device of ['lo', 'eth0']) ip(`-n ${name} link set ${device} up`)
    this.#nft('add table ip faults')
    for (const hook of ['input', 'output'])
      this.#nft(`add chain ip faults ${hook} { type filter hook ${hook} priority 0; }`)

    this.#mountPoint = join(directory, name)
    // In memory, so that the members do not share the delays of one real disk.
    const image = `/run/netns/${name}.image`
    mkdirSync(this.#mountPoint)
    run('mkfs.ext4', '-q', '-m', '0', image, DISK_SIZE)
    run('mount', '-o', 'loop', image, this.#mountPoint)
    // The kernel frees the image when the last process of the mount namespace exits.
    rmSync(image)
  }

  start(program, machines) {
    const flags = Object.entries({
      name: this.name,
      'data-dir': join(this.#mountPoint, 'data'),
      'listen-client-urls': this.clientUrl,
      'advertise-client-urls': this.clientUrl,
      'listen-peer-urls': this.peerUrl,
      'initial-advertise-peer-urls': this.peerUrl,
      'initial-cluster': machines.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(','),
    }).map(([flag, value]) => `--${flag}=${value}`)
    const log = openSync(`${this.#mountPoint}.log`, 'w')
    const stdio = ['ignore', log, log]
    this.#process = spawn('nsenter', [this.#namespace, program, ...flags], { stdio })
  }

  /** The member's role; undefined while it does not respond or has no leader. */
  async role() {
    const request = { method: 'POST', body: '{}', signal: AbortSignal.timeout(2000) }
    const { leader, header } = await fetch(`${this.clientUrl}/v3/maintenance/status`, request)
      .then((response) => response.json())
      .catch(() => ({}))
    if (leader === undefined) return undefined
    return leader === header.member_id ? 'leader' : 'follower'
  }

  signal(name) {
    this.#process?.kill(name)
  }

  dropFrom(machines) {
    const addresses = machines.map(({ address }) => address).join(', ')
    this.#nft(`add rule ip faults input ip saddr { ${addresses} } drop`)
  }

  unplug() {
    this.#nft('add rule ip faults input drop; add rule ip faults output drop')
  }

  freezeDisk() {
    run('fsfreeze', '--freeze', this.#mountPoint)
  }

  /** Ends a network fault, a pause and a hanging disk. */
  heal() {
    this.#nft('flush table ip faults')
    spawnSync('fsfreeze', ['--unfreeze', this.#mountPoint])
    this.signal('SIGCONT')
  }

  fillDisk() {
    const { bavail, bsize } = statfsSync(this.#mountPoint)
    const ballast = join(this.#mountPoint, 'ballast')
    // Either command may end with ENOSPC.
    spawnSync('fallocate', ['-l', `${bavail * bsize - WRITTEN_BYTES}`, `${ballast}1`])
    spawnSync('dd', ['if=/dev/zero', `of=${ballast}2`, 'bs=1k'])
  }

  /** A process that waits for a frozen file system cannot be killed. */
  destroy() {
    spawnSync('fsfreeze', ['--unfreeze', this.#mountPoint])
    this.signal('SIGKILL')
  }

  get #namespace() {
    return `--net=/run/netns/${this.name}`
  }

  #nft(command) {
    run('nsenter', this.#namespace, 'nft', command)
  }
}
