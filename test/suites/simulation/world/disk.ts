import { SlabAllocator } from '../../../../src/base/bytes/slab.js'
import type {
  Disk,
  DiskDone,
  DiskEntry,
  DiskError,
  DiskErrorCode,
  DiskFile,
  DiskReadDone,
  DiskUsage,
  LockOutcome,
  OpenOptions,
} from '../../../../src/ports/disk.js'
import type { Mark } from './marks.js'
import type { Prng } from './prng.js'

const slabs = new SlabAllocator()

const PAGE_BYTES = 4096
const SECTOR_BYTES = 512
/** The size that a disk reports, which makes it low on space below 32 KiB. It limits nothing. */
export const DISK_BYTES = 320 * 1024
const AMPLE_BYTES = 2 ** 40

export function diskError(code: DiskErrorCode, path: string): DiskError {
  return Object.assign(new Error(`${code} ${path}`), { name: 'DiskError' as const, code, path })
}

type Change =
  | { readonly kind: 'write'; readonly offset: number; readonly bytes: Uint8Array }
  | { readonly kind: 'truncate'; readonly bytes: number }

const NOTHING = new Uint8Array(0)

class Content {
  /** Shared with a clone until either changes. */
  #room: Uint8Array = NOTHING
  #isShared = false
  #length = 0

  get length(): number {
    return this.#length
  }

  copy(): Uint8Array {
    return this.#room.slice(0, this.#length)
  }

  /** Valid until the next change. */
  view(): Uint8Array {
    return this.#room.subarray(0, this.#length)
  }

  clone(): Content {
    const clone = new Content()
    this.#isShared = true
    clone.#isShared = true
    clone.#room = this.#room
    clone.#length = this.#length
    return clone
  }

  apply(change: Change): void {
    if (this.#isShared) {
      this.#room = this.#room.slice(0, this.#length)
      this.#isShared = false
    }
    if (change.kind === 'truncate') this.#resize(change.bytes)
    else {
      if (change.offset + change.bytes.length > this.#length)
        this.#resize(change.offset + change.bytes.length)
      this.#room.set(change.bytes, change.offset)
    }
  }

  #resize(length: number): void {
    if (length > this.#room.length) {
      const grown = new Uint8Array(Math.max(length, 2 * this.#room.length))
      grown.set(this.#room.subarray(0, this.#length))
      this.#room = grown
    } else if (length < this.#length) this.#room.fill(0, length, this.#length)
    this.#length = length
  }
}

/**
 * A file: its durable contents, its visible contents, and the changes between the two, oldest
 * first.
 */
class FileNode {
  readonly kind = 'file'
  durable = new Content()
  cached = new Content()
  pending: Change[] = []
  /** Writes handed to the device and not completed. */
  readonly inFlight = new Set<Change>()
  isLocked = false
  openCount = 0

  flush(): void {
    for (const change of this.pending) this.durable.apply(change)
    this.pending = []
  }
}

type Names = Map<string, FileNode | DirectoryNode>
interface NameChange {
  readonly remove: string | undefined
  readonly add: string | undefined
  readonly node: FileNode | DirectoryNode | undefined
}

class DirectoryNode {
  readonly kind = 'directory'
  durable: Names = new Map()
  cached: Names = new Map()
  pending: NameChange[] = []
  /** Files that were removed while they were open, under Windows' rules. */
  readonly deletePending = new Map<string, FileNode>()

  change(change: NameChange): void {
    this.pending.push(change)
    applyName(this.cached, change)
  }

  flush(): void {
    for (const change of this.pending) applyName(this.durable, change)
    this.pending = []
  }
}

function applyName(names: Names, { remove, add, node }: NameChange): void {
  if (remove !== undefined) names.delete(remove)
  if (add !== undefined && node !== undefined) names.set(add, node)
}

const isDeletePending = (directory: DirectoryNode, name: string): boolean =>
  (directory.deletePending.get(name)?.openCount ?? 0) > 0

const hasOpenFile = (node: FileNode | DirectoryNode): boolean =>
  node.kind === 'file'
    ? node.openCount > 0
    : [...node.cached.values(), ...node.deletePending.values()].some(hasOpenFile)

const INVALID_ON_WINDOWS = /[<>:"|?*]|[. ]$|^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i

/**
 * `windows` adds the rules of the calls that libuv makes there (src/win/fs.c: MoveFileExW, and
 * FileDispositionInformation in Node.js 20). An open file itself may be renamed or removed.
 *
 * - A directory with an open file at any depth cannot be renamed or removed.
 * - A rename replaces neither an open file nor a directory.
 * - The name of a removed file cannot be used again until the file is closed.
 * - Some characters and names are reserved.
 */
export type DiskRules = 'posix' | 'windows'

export interface DiskTiming {
  /** The latency of a durable write of this size, microseconds. */
  readonly latencyUs: (bytes: number) => number
  /** Runs the completion of a write on the machine. */
  readonly complete: (delayUs: number, task: () => void) => void
}

/**
 * A disk that tracks what is durable. A process crash keeps all writes. A power loss keeps, drops
 * or tears, by page and sector, each write that was not made durable.
 */
export class SimulatedDisk implements Disk {
  readonly #timing: DiskTiming
  readonly #prng: Prng
  readonly #isWindows: boolean
  readonly #openFiles = new Set<FileNode>()
  #root = new DirectoryNode()
  /** The next durable write fails, and what it left behind is unknown. */
  failsNextWrite = false
  /** After a failed sync, readers may see data that is not durable, until a reboot. */
  isDishonest = false
  /** Chance that an asynchronous read fails, or returns a flipped bit. */
  readFaultPerMille = 0
  /** Nothing can grow. */
  isFull = false
  /** The total size of the files, above which none can grow. */
  capacityBytes = Number.POSITIVE_INFINITY
  /** Faults that happened, for coverage marks. */
  readonly marks = new Map<Mark, number>()
  /** Bytes made durable. */
  bytesWritten = 0
  /** The number of directory syncs. */
  nameSyncs = 0
  #crashCount = 0

  constructor(timing: DiskTiming, prng: Prng, rules: DiskRules = 'posix') {
    this.#isWindows = rules === 'windows'
    this.#timing = timing
    this.#prng = prng
  }

  stat(path: string): DiskEntry | undefined {
    const node = this.#find(path)
    if (node === undefined) return undefined
    return { kind: node.kind, bytes: node.kind === 'file' ? node.cached.length : 0 }
  }

  usage(): DiskUsage {
    const isLimited = Number.isFinite(this.capacityBytes)
    const freeBytes = isLimited ? Math.max(0, this.capacityBytes - this.#usedBytes()) : AMPLE_BYTES
    return { freeBytes: this.isFull ? 0 : freeBytes, totalBytes: DISK_BYTES }
  }

  /** Another program takes all free space but `freeBytes`. It leaves what is freed later. */
  fill(freeBytes: number): void {
    this.capacityBytes = this.#usedBytes() + freeBytes
  }

  /** The other programs delete their files. */
  free(): void {
    this.isFull = false
    this.capacityBytes = Number.POSITIVE_INFINITY
  }

  #usedBytes(): number {
    let bytes = 0
    this.#eachFile(this.#root, (file) => {
      bytes += file.cached.length
    })
    return bytes
  }

  list(directory: string): readonly string[] {
    return [...this.#directory(directory).cached.keys()].sort()
  }

  makeDirectory(path: string): void {
    let at = this.#root
    for (const name of partsOf(path)) {
      const found = at.cached.get(name)
      if (found?.kind === 'file') throw diskError('EXISTS', path)
      if (found === undefined) {
        this.#checkNewName(at, name, path)
        const made = new DirectoryNode()
        at.change({ remove: undefined, add: name, node: made })
        at = made
      } else at = found
    }
  }

  rename(from: string, to: string): void {
    const [source, oldName] = this.#place(from)
    const [target, newName] = this.#place(to)
    const node = source.cached.get(oldName)
    if (node === undefined) throw diskError('NOT_FOUND', from)
    const there = target.cached.get(newName)
    this.#checkNewName(target, newName, to)
    this.#checkNotInUse(node, from)
    if (
      this.#isWindows &&
      there !== undefined &&
      (there.kind === 'directory' || there.openCount > 0)
    )
      throw diskError('DENIED', to)
    if (there?.kind === 'directory' && there.cached.size > 0) throw diskError('EXISTS', to)
    if (source === target) source.change({ remove: oldName, add: newName, node })
    else {
      // Each directory is synced separately, so a power loss may leave both names or neither.
      target.change({ remove: undefined, add: newName, node })
      source.change({ remove: oldName, add: undefined, node: undefined })
    }
  }

  remove(path: string): void {
    const [directory, name] = this.#place(path)
    if (directory.cached.get(name)?.kind !== 'file') throw diskError('NOT_FOUND', path)
    this.#unlink(directory, name)
  }

  discard(path: string): void {
    this.remove(path)
  }

  removeTree(path: string): void {
    const node = this.#find(path)
    if (node === undefined) return
    const [directory, name] = this.#place(path)
    this.#checkNotInUse(node, path)
    this.#unlink(directory, name)
  }

  #unlink(directory: DirectoryNode, name: string): void {
    const node = directory.cached.get(name)
    if (this.#isWindows && node?.kind === 'file' && node.openCount > 0)
      directory.deletePending.set(name, node)
    directory.change({ remove: name, add: undefined, node: undefined })
  }

  #checkNewName(directory: DirectoryNode, name: string, path: string): void {
    if (this.#isWindows && (INVALID_ON_WINDOWS.test(name) || isDeletePending(directory, name)))
      throw diskError('DENIED', path)
  }

  #checkNotInUse(node: FileNode | DirectoryNode, path: string): void {
    if (this.#isWindows && node.kind === 'directory' && hasOpenFile(node))
      throw diskError('DENIED', path)
  }

  #endProcess(): void {
    this.#crashCount += 1
    for (const file of this.#openFiles) file.openCount = 0
    this.#openFiles.clear()
  }

  syncDirectory(path: string): void {
    this.nameSyncs++
    this.#directory(path).flush()
  }

  syncDirectoryAsync(path: string, done: DiskDone): void {
    this.#later(() => this.syncDirectory(path), done)
  }

  renameAsync(from: string, to: string, done: DiskDone): void {
    this.#later(() => this.rename(from, to), done)
  }

  /** Does the work after the disk's latency, unless the process has crashed by then. */
  #later(work: () => void, done: DiskDone): void {
    const crashCount = this.#crashCount
    this.#timing.complete(this.#timing.latencyUs(0), () => {
      if (crashCount !== this.#crashCount) return
      let failure: DiskError | undefined
      try {
        work()
      } catch (error) {
        failure = error as DiskError
      }
      done(failure)
    })
  }

  read(path: string): Uint8Array {
    return this.#file(path).cached.copy()
  }

  readInto(path: string, offset: number, target: Uint8Array): number {
    const part = this.#file(path)
      .cached.view()
      .subarray(offset, offset + target.length)
    target.set(part)
    return part.length
  }

  readIntoAsync(path: string, offset: number, target: Uint8Array, done: DiskReadDone): void {
    let count = 0
    const read = (): void => {
      const isFaulty = this.readFaultPerMille > 0 && this.#prng.perMille(this.readFaultPerMille)
      if (isFaulty) this.#mark('read-fault')
      if (isFaulty && this.#prng.perMille(300)) throw diskError('IO', path)
      count = this.readInto(path, offset, target)
      if (!isFaulty || count === 0) return
      const at = this.#prng.below(count)
      target[at] = (target[at] ?? 0) ^ (1 << this.#prng.below(8))
    }
    this.#later(read, (failure) => done(failure, count))
  }

  #lazyFile(path: string, isDurable: boolean): DiskFile {
    let file: DiskFile | undefined
    const opened = (): DiskFile => {
      if (file === undefined) throw new Error(`${path} is used before its first write`)
      return file
    }
    const create = (): void => {
      file = this.open(path, { create: true, isDurable })
    }
    return {
      path,
      get bytes() {
        return file?.bytes ?? 0
      },
      write: (bytes, offset, done) => {
        if (file !== undefined) file.write(bytes, offset, done)
        else
          this.#later(create, (failure) =>
            failure === undefined ? opened().write(bytes, offset, done) : done(failure),
          )
      },
      writeSync: (bytes, offset) => opened().writeSync(bytes, offset),
      fillZeros: (from, to, done) => opened().fillZeros(from, to, done),
      truncate: (bytes) => opened().truncate(bytes),
      truncateAsync: (bytes, done) => opened().truncateAsync(bytes, done),
      sync: () => opened().sync(),
      tryLock: () => opened().tryLock(),
      close: () => file?.close(),
    }
  }

  open(path: string, { create, isDurable, isLazy }: OpenOptions): DiskFile {
    if (create && isLazy === true) return this.#lazyFile(path, isDurable)
    if (create) {
      const [directory, name] = this.#place(path)
      this.#checkNewName(directory, name, path)
      if (this.isFull) throw diskError('NO_SPACE', path)
      directory.change({ remove: undefined, add: name, node: new FileNode() })
    }
    return this.#opened(path, this.#file(path), isDurable)
  }

  /**
   * The process exits: each in-flight write may or may not have been accepted, and locks are
   * released.
   */
  crash(): void {
    this.#endProcess()
    this.#eachFile(this.#root, (file) => {
      for (const change of file.inFlight) {
        if (this.#prng.perMille(500)) continue
        // The kernel completes a write that it has started, including making it durable.
        file.cached.apply(change)
        file.durable.apply(change)
      }
      file.inFlight.clear()
      file.isLocked = false
    })
  }

  /** The machine loses power. */
  powerLoss(): void {
    this.#endProcess()
    this.#mark('power-loss')
    this.isDishonest = false
    this.#loseNames(this.#root)
    this.#eachFile(this.#root, (file) => {
      for (const change of file.inFlight) file.pending.push(change)
      file.inFlight.clear()
      file.isLocked = false
      for (const change of file.pending) this.#settle(file.durable, change)
      file.pending = []
      file.cached = file.durable.clone()
    })
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    this.#root = new DirectoryNode()
    this.isDishonest = false
  }

  /** Corrupts durable data directly. Only for machines that are off. */
  overwrite(path: string, offset: number, bytes: Uint8Array): void {
    const file = this.#file(path)
    const end = Math.min(file.durable.length, offset + bytes.length)
    if (end <= offset) return
    const change: Change = { kind: 'write', offset, bytes: bytes.slice(0, end - offset) }
    file.durable.apply(change)
    file.cached.apply(change)
  }

  /** The disk as it would be if all non-durable data were lost now. For inspection only. */
  durableImage(): SimulatedDisk {
    const image = new SimulatedDisk(this.#timing, this.#prng)
    image.#root = durableCopy(this.#root)
    return image
  }

  /** The names in a directory that would survive a power loss. For inspection only. */
  durableNames(path: string): readonly string[] {
    const node = this.#findDurable(path)
    return node?.kind === 'directory' ? [...node.durable.keys()].sort() : []
  }

  /** A view of the file contents that would survive a power loss. For inspection only. */
  durableBytes(path: string): Uint8Array | undefined {
    const node = this.#findDurable(path)
    return node?.kind === 'file' ? node.durable.view() : undefined
  }

  #findDurable(path: string): FileNode | DirectoryNode | undefined {
    let at: FileNode | DirectoryNode | undefined = this.#root
    for (const name of partsOf(path)) {
      if (at?.kind !== 'directory') return undefined
      at = at.durable.get(name)
    }
    return at
  }

  #opened(path: string, file: FileNode, isDurable: boolean): DiskFile {
    let holdsLock = false
    const crashCount = this.#crashCount
    file.openCount++
    this.#openFiles.add(file)
    const write = (change: Change): void => {
      file.cached.apply(change)
      file.pending.push(change)
      if (!isDurable) return
      file.flush()
      if (change.kind === 'write') this.bytesWritten += change.bytes.length
    }
    const refusal = (end: number): DiskError | undefined => {
      if (end - file.cached.length > this.usage().freeBytes) {
        this.#mark('no-space')
        return diskError('NO_SPACE', path)
      }
      if (!this.failsNextWrite) return undefined
      this.failsNextWrite = false
      this.isDishonest = true
      this.#mark('failed-sync')
      return diskError('IO', path)
    }
    const start = (bytes: Uint8Array, offset: number, done: DiskDone): void => {
      const change: Change = { kind: 'write', offset, bytes }
      file.inFlight.add(change)
      this.#timing.complete(this.#timing.latencyUs(bytes.length), () => {
        if (!file.inFlight.delete(change)) return
        const failure = refusal(offset + bytes.length)
        if (failure === undefined) write(change)
        else if (failure.code === 'IO') this.#settle(file.cached, change)
        done(failure)
      })
    }
    const truncate = (bytes: number): void => {
      const change: Change = { kind: 'truncate', bytes }
      file.cached.apply(change)
      file.pending.push(change)
    }
    return {
      path,
      get bytes() {
        return file.cached.length
      },
      write: start,
      writeSync: (bytes, offset) => {
        const failure = refusal(offset + bytes.length)
        if (failure !== undefined) throw failure
        write({ kind: 'write', offset, bytes: slabs.copy(bytes) })
      },
      fillZeros: (from, to, done) => start(new Uint8Array(to - from), from, done),
      truncate,
      truncateAsync: (bytes, done) => this.#later(() => truncate(bytes), done),
      sync: () => file.flush(),
      tryLock: (): LockOutcome => {
        if (file.isLocked) return 'held'
        file.isLocked = true
        holdsLock = true
        return 'locked'
      },
      close: () => {
        if (holdsLock) file.isLocked = false
        if (crashCount === this.#crashCount && --file.openCount === 0) this.#openFiles.delete(file)
      },
    }
  }

  /** Keeps, drops or tears one change that was not durable. */
  #settle(content: Content, change: Change): void {
    const fate = this.#prng.below(4)
    if (fate === 0) return
    if (fate === 1 || change.kind === 'truncate') {
      content.apply(change)
      return
    }
    this.#mark('torn-write')
    if (this.#prng.perMille(500) && change.offset + change.bytes.length > content.length) {
      this.#mark('length-extended')
      content.apply({ kind: 'truncate', bytes: change.offset + change.bytes.length })
    }
    this.#tear(content, change)
  }

  /**
   * Some pages of a write survive, one of them only up to a sector boundary. Sectors are atomic.
   */
  #tear(content: Content, change: Change & { kind: 'write' }): void {
    const end = change.offset + change.bytes.length
    for (let at = change.offset; at < end; ) {
      const pageEnd = Math.min(end, at - (at % PAGE_BYTES) + PAGE_BYTES)
      const fate = this.#prng.below(3)
      let until = pageEnd
      if (fate === 0) {
        this.#mark('torn-page')
        until = at
      } else if (fate === 1) {
        this.#mark('torn-sector')
        const sectors = Math.ceil((pageEnd - (at - (at % SECTOR_BYTES))) / SECTOR_BYTES)
        const kept = this.#prng.below(sectors + 1)
        until = Math.min(pageEnd, at - (at % SECTOR_BYTES) + kept * SECTOR_BYTES)
      }
      if (until > at) {
        const bytes = change.bytes.slice(at - change.offset, until - change.offset)
        content.apply({ kind: 'write', offset: at, bytes })
      }
      at = pageEnd
    }
  }

  #loseNames(directory: DirectoryNode): void {
    const kept = this.#prng.below(directory.pending.length + 1)
    const lost = directory.pending.slice(kept)
    if (lost.length > 0) this.#mark('lost-name')
    for (const change of directory.pending.slice(0, kept)) applyName(directory.durable, change)
    directory.pending = []
    directory.cached = new Map(directory.durable)
    for (const node of directory.cached.values()) {
      if (node.kind === 'directory') this.#loseNames(node)
    }
  }

  #eachFile(directory: DirectoryNode, visit: (file: FileNode) => void): void {
    for (const node of directory.cached.values()) {
      if (node.kind === 'file') visit(node)
      else this.#eachFile(node, visit)
    }
  }

  #mark(name: Mark): void {
    this.marks.set(name, (this.marks.get(name) ?? 0) + 1)
  }

  #find(path: string): FileNode | DirectoryNode | undefined {
    let at: FileNode | DirectoryNode | undefined = this.#root
    for (const name of partsOf(path)) {
      if (at?.kind !== 'directory') return undefined
      at = at.cached.get(name)
    }
    return at
  }

  #file(path: string): FileNode {
    const node = this.#find(path)
    if (node?.kind !== 'file') throw diskError('NOT_FOUND', path)
    return node
  }

  #directory(path: string): DirectoryNode {
    const node = this.#find(path)
    if (node?.kind !== 'directory') throw diskError('NOT_FOUND', path)
    return node
  }

  #place(path: string): readonly [DirectoryNode, string] {
    const parts = partsOf(path)
    const name = parts.at(-1)
    if (name === undefined) throw diskError('DENIED', path)
    return [this.#directory(parts.slice(0, -1).join('/')), name]
  }
}

/** The maximum number of cached split paths, after which the cache is cleared. */
const KNOWN_PATHS_MAX = 1000
const knownPaths = new Map<string, readonly string[]>()

function partsOf(path: string): readonly string[] {
  const known = knownPaths.get(path)
  if (known !== undefined) return known
  const parts = path.split(/[/\\]/).filter((part) => part !== '' && part !== '.')
  if (knownPaths.size >= KNOWN_PATHS_MAX) knownPaths.clear()
  knownPaths.set(path, parts)
  return parts
}

function durableCopy(directory: DirectoryNode): DirectoryNode {
  const copy = new DirectoryNode()
  for (const [name, node] of directory.durable) {
    if (node.kind === 'directory') copy.cached.set(name, durableCopy(node))
    else {
      const file = new FileNode()
      file.cached = node.durable.clone()
      copy.cached.set(name, file)
    }
  }
  return copy
}
