import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'

const MOUNT = '/sys/fs/cgroup'

/** Where each version of cgroups has the limit, the reservation, swap and the count of kills. */
const V1 = {
  root: join(MOUNT, 'memory'),
  limit: 'memory.limit_in_bytes',
  reservation: 'memory.soft_limit_in_bytes',
  swap: 'memory.swappiness',
  events: 'memory.oom_control',
}
const V2 = {
  root: MOUNT,
  limit: 'memory.max',
  reservation: 'memory.low',
  swap: 'memory.swap.max',
  events: 'memory.events',
}
const FILES = existsSync(join(V1.root, V1.limit)) ? V1 : V2

function problem(): string | undefined {
  try {
    if (FILES === V2) {
      const enabled = readFileSync(join(MOUNT, 'cgroup.subtree_control'), 'utf8').split(/\s/)
      if (!enabled.includes('memory')) return `no memory controller for groups in ${MOUNT}`
    }
    accessSync(FILES.root, constants.W_OK)
    accessSync(join(FILES.root, 'cgroup.procs'), constants.W_OK)
    return undefined
  } catch {
    return `no writable memory cgroup in ${FILES.root}`
  }
}

/**
 * Why a process's memory cannot be limited here; undefined if it can. A test that is about the limit
 * must then be skipped. With MEMORY_CGROUP=required, this throws instead.
 */
export function whyNoMemoryGroup(): string | undefined {
  const why = problem()
  if (why !== undefined && process.env.MEMORY_CGROUP === 'required') throw new Error(why)
  return why
}

/** A cgroup with a memory limit, as in a container. The kernel kills a process that exceeds it. */
export class MemoryGroup {
  readonly #directory: string

  /** Throws if the kernel does not accept the limit, which must be a multiple of the page size. */
  constructor(name: string, limitBytes: number) {
    this.#directory = join(FILES.root, `${name}-${process.pid}`)
    mkdirSync(this.#directory)
    // With swap, a process could exceed the limit. A kernel without swap has no such file.
    if (existsSync(this.#path(FILES.swap))) writeFileSync(this.#path(FILES.swap), '0')
    this.resize(limitBytes)
  }

  /** Changes the limit in place, as `docker update` does. */
  resize(limitBytes: number): void {
    // Without `r+`, a missing control file would be created wherever that is possible.
    writeFileSync(this.#path(FILES.limit), String(limitBytes), { flag: 'r+' })
    const setBytes = Number(readFileSync(this.#path(FILES.limit), 'utf8'))
    if (setBytes !== limitBytes) throw new Error(`the limit is ${setBytes}, not ${limitBytes}`)
  }

  /** Sets a reservation, as `docker run --memory-reservation` does. The process may exceed it. */
  reserve(bytes: number): void {
    writeFileSync(this.#path(FILES.reservation), String(bytes), { flag: 'r+' })
  }

  /** The command prefix that runs a program in the group, or not at all. */
  get within(): readonly string[] {
    return ['sh', '-c', `echo $$ >${this.#path('cgroup.procs')} && exec "$@"`, 'sh']
  }

  /** Like `within`, but in a child group that has no limit of its own, as in a systemd slice. */
  get withinChild(): readonly string[] {
    mkdirSync(this.#path('child'), { recursive: true })
    return ['sh', '-c', `echo $$ >${this.#path('child/cgroup.procs')} && exec "$@"`, 'sh']
  }

  /** How many processes the kernel's OOM killer has killed. */
  get killedCount(): number {
    const count = /^oom_kill (\d+)$/m.exec(readFileSync(this.#path(FILES.events), 'utf8'))?.[1]
    if (count === undefined) throw new Error(`${FILES.events} does not count killed processes`)
    return Number(count)
  }

  /** Its processes must have ended. */
  remove(): void {
    if (existsSync(this.#path('child'))) rmdirSync(this.#path('child'))
    rmdirSync(this.#directory)
  }

  #path(file: string): string {
    return join(this.#directory, file)
  }
}
