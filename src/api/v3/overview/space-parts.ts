/** Where Kubernetes keeps its objects, unless `--etcd-prefix` says otherwise. */
const KUBERNETES = '/registry/'
/** Segments that contain further resources: `services`, and API groups, whose names have a dot. */
const HOLDS_RESOURCES = /^(?:services|[^/]*\.[^/]*)$/

interface SpaceUse {
  keys: number
  bytes: number
}

/** The position after the next slash in a key; 0 if there is none. */
const nextSlash = (key: string, from: number): number =>
  // A leading slash does not end a segment.
  key.indexOf('/', from || 1) + 1

/** The group that a key below `prefix` is counted in: see SpacePart in overview.proto. */
export function partOf(key: string, prefix: string): string {
  if (key.startsWith(KUBERNETES) && KUBERNETES.startsWith(prefix)) {
    const end = nextSlash(key, KUBERNETES.length)
    const name = key.slice(KUBERNETES.length, Math.max(end - 1, 0))
    const inner = HOLDS_RESOURCES.test(name) ? nextSlash(key, end) : 0
    return key.slice(0, inner || end || KUBERNETES.length)
  }
  return key.slice(0, nextSlash(key, prefix.length) || prefix.length)
}

interface Part extends SpaceUse {
  /** Whether every key with this prefix belongs to the group. If not, it has subgroups. */
  readonly isWhole: boolean
}

/** Sums keys by group. Keys must arrive in order. */
export class SpaceParts {
  readonly #prefix: string
  readonly #parts = new Map<string, Part>()
  /** The group of the last key, which probably also holds the next one. */
  #name = ''
  #part: Part = { keys: 0, bytes: 0, isWhole: false }

  constructor(prefix: string) {
    this.#prefix = prefix
  }

  get size(): number {
    return this.#parts.size
  }

  entries(): readonly (readonly [string, Readonly<SpaceUse>])[] {
    return [...this.#parts].map(([name, { keys, bytes }]) => [name, { keys, bytes }])
  }

  add(key: string, bytes: number): void {
    if (!this.#part.isWhole || !key.startsWith(this.#name)) this.#enter(partOf(key, this.#prefix))
    this.#part.keys++
    this.#part.bytes += bytes
  }

  #enter(name: string): void {
    this.#name = name
    const known = this.#parts.get(name)
    if (known !== undefined) {
      this.#part = known
      return
    }
    const isWhole = partOf(`${name}x/`, this.#prefix) === name
    this.#part = { keys: 0, bytes: 0, isWhole }
    this.#parts.set(name, this.#part)
  }
}
