/** A file system in a file or in memory, which a test can fill up or freeze. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  closeSync,
  mkdirSync,
  openSync,
  rmSync,
  statfsSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'

const DISK_BYTES = 1024 ** 3
/** The last bytes are written instead of allocated, because metadata takes an unknown share. */
const WRITTEN_BYTES = 4 * 1024 ** 2

export class SmallDisk {
  readonly #directory: string
  /** Unmounts the disk when its input closes, which also happens if the test is killed. */
  readonly #watchdog: ChildProcess
  #isMounted = true

  private constructor(directory: string) {
    this.#directory = directory
    this.#watchdog = spawn('sh', ['-c', 'read -r _; umount --lazy "$0"', directory], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    })
    this.#watchdog.unref()
  }

  /** Mounts it at a new directory. Returns undefined without root or loop devices. */
  static mount(directory: string, reservedPercent = 0): SmallDisk | undefined {
    const image = `${directory}.image`
    try {
      writeFileSync(image, '')
      truncateSync(image, DISK_BYTES)
      mkdirSync(directory, { mode: 0o700 })
      execFileSync('mkfs.ext4', ['-q', '-F', '-m', `${reservedPercent}`, image], {
        stdio: 'ignore',
      })
      execFileSync('mount', ['-o', 'loop', image, directory], { stdio: 'ignore' })
      return new SmallDisk(directory)
    } catch {
      return undefined
    }
  }

  /** Mounts a tmpfs, which cannot be frozen. Returns undefined without root. */
  static mountInMemory(directory: string, bytes: number, inodes = 10_000): SmallDisk | undefined {
    try {
      mkdirSync(directory, { mode: 0o700 })
      const options = `size=${bytes},nr_inodes=${inodes},mode=700`
      execFileSync('mount', ['-t', 'tmpfs', '-o', options, 'none', directory], { stdio: 'ignore' })
      return new SmallDisk(directory)
    } catch {
      return undefined
    }
  }

  /** Takes all free space. Returns a function that releases it. */
  fill(): () => void {
    const path = join(this.#directory, 'ballast')
    const file = openSync(path, 'a')
    const { bavail, bsize } = statfsSync(this.#directory)
    try {
      execFileSync('fallocate', ['-l', `${bavail * bsize - WRITTEN_BYTES}`, path], {
        stdio: 'ignore',
      })
    } catch {
      // The member took some of the space meanwhile.
    }
    for (let bytes = WRITTEN_BYTES; bytes >= 1; ) {
      try {
        writeSync(file, new Uint8Array(bytes))
      } catch {
        bytes >>= 1
      }
    }
    closeSync(file)
    return () => rmSync(path)
  }

  /** Takes the space that is not reserved for root. */
  fillUnreserved(): void {
    const { bavail, bsize } = statfsSync(this.#directory)
    execFileSync('fallocate', ['-l', `${bavail * bsize}`, join(this.#directory, 'ballast')])
  }

  /** Takes all free inodes. Returns a function that releases them. */
  exhaustInodes(): () => void {
    const path = join(this.#directory, 'empty-files')
    mkdirSync(path)
    try {
      for (let count = 0; ; count++) writeFileSync(join(path, `${count}`), '')
    } catch {
      return () => rmSync(path, { recursive: true })
    }
  }

  /**
   * Blocks all writes until `wait` has settled. A shell thaws the file system when its input closes,
   * so also if the test is killed: a process that waits for a frozen file system cannot be killed.
   */
  async whileFrozen(wait: () => Promise<void>): Promise<void> {
    const script = 'fsfreeze --freeze "$0" && { echo; read -r _; fsfreeze --unfreeze "$0"; }'
    const shell = spawn('sh', ['-c', `trap '' PIPE; ${script}`, this.#directory], {
      detached: true,
    })
    const exited = once(shell, 'exit')
    await Promise.race([once(shell.stdout, 'data'), exited])
    if (shell.exitCode !== null) throw new Error(`fsfreeze failed for ${this.#directory}`)
    try {
      await wait()
    } finally {
      shell.stdin.end()
      await exited
    }
  }

  unmount(): void {
    this.#watchdog.kill()
    if (this.#isMounted) execFileSync('umount', ['--lazy', this.#directory], { stdio: 'ignore' })
    this.#isMounted = false
  }
}
