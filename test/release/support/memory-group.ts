import { accessSync, constants, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const CONTROLLER = '/sys/fs/cgroup/memory'

/** Why a process's memory cannot be limited here; undefined if it can. */
export function whyNoMemoryGroup(): string | undefined {
  try {
    accessSync(join(CONTROLLER, 'memory.limit_in_bytes'), constants.W_OK)
    return undefined
  } catch {
    return `no writable ${CONTROLLER}`
  }
}

/** A cgroup with a memory limit, as in a container. The kernel kills a process that exceeds it. */
export class MemoryGroup {
  readonly #directory: string

  constructor(name: string, limitBytes: number) {
    this.#directory = join(CONTROLLER, `${name}-${process.pid}`)
    mkdirSync(this.#directory)
    writeFileSync(join(this.#directory, 'memory.limit_in_bytes'), String(limitBytes))
  }

  /** The command prefix that runs a program in the group. */
  get within(): readonly string[] {
    return ['sh', '-c', `echo $$ >${join(this.#directory, 'cgroup.procs')} && exec "$@"`, 'sh']
  }

  /** How many processes the kernel's OOM killer has killed. */
  get killedCount(): number {
    const text = readFileSync(join(this.#directory, 'memory.oom_control'), 'utf8')
    return Number(/^oom_kill (\d+)$/m.exec(text)?.[1] ?? 0)
  }

  /** Its processes must have ended. */
  remove(): void {
    rmdirSync(this.#directory)
  }
}
