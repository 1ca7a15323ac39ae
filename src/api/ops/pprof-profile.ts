/** Converts V8 profiles to Go's pprof format. */
import { gzipSync } from 'node:zlib'
import {
  CPU_PERIOD_MICROS,
  type CpuProfile,
  HEAP_PERIOD_BYTES,
  type HeapNode,
} from '../../platform/process/profiler.js'
import { Profile } from '../../wire/pprof.js'

type CallFrame = HeapNode['callFrame']
type Kind = readonly [type: string, unit: string]

/** V8's pseudo-frames, which do not represent work. */
const IDLE: ReadonlySet<string> = new Set(['(root)', '(idle)', '(program)'])

/** Collects samples, and deduplicates strings and code locations. */
class ProfileBuilder {
  readonly #strings = new Map<string, number>([['', 0]])
  readonly #locationIds = new Map<string, number>()
  readonly #locations: { id: number; line: { functionId: number; line: number }[] }[] = []
  readonly #functions: {
    id: number
    name: number
    systemName: number
    filename: number
    startLine: number
  }[] = []
  readonly #samples: { locationId: readonly number[]; value: readonly number[] }[] = []

  #string(text: string): number {
    const known = this.#strings.get(text) ?? this.#strings.size
    this.#strings.set(text, known)
    return known
  }

  locationOf({ functionName, url, lineNumber }: CallFrame): number {
    const key = `${functionName} ${url}:${lineNumber}`
    const known = this.#locationIds.get(key)
    if (known !== undefined) return known
    const id = this.#locationIds.size + 1
    this.#locationIds.set(key, id)
    const name = this.#string(functionName === '' ? '(anonymous)' : functionName)
    const filename = this.#string(url.replace(/^file:\/\//, ''))
    const startLine = lineNumber + 1
    this.#functions.push({ id, name, systemName: name, filename, startLine })
    this.#locations.push({ id, line: [{ functionId: id, line: startLine }] })
    return id
  }

  add(locationId: readonly number[], value: readonly number[]): void {
    this.#samples.push({ locationId, value })
  }

  /** Encodes and gzips the profile, as Go's handler does. */
  build(options: {
    readonly kinds: readonly Kind[]
    readonly period: number
    readonly durationNanos: number
  }): Uint8Array {
    const { kinds, period, durationNanos } = options
    const sampleType = kinds.map(([type, unit]) => ({
      type: this.#string(type),
      unit: this.#string(unit),
    }))
    const encoded = Profile.encode({
      sampleType,
      sample: this.#samples,
      period,
      durationNanos,
      location: this.#locations,
      function: this.#functions,
      stringTable: [...this.#strings.keys()],
      timeNanos: BigInt(Date.now()) * 1_000_000n,
      periodType: sampleType.at(-1),
    })
    return gzipSync(encoded)
  }
}

export function cpuProfile({
  nodes,
  samples,
  timeDeltas,
  startTime,
  endTime,
}: CpuProfile): Uint8Array {
  const builder = new ProfileBuilder()
  const parentOf = new Map<number, number>()
  for (const { id, children = [] } of nodes) for (const child of children) parentOf.set(child, id)
  const frames = new Map(nodes.map(({ id, callFrame }) => [id, callFrame]))
  const spent = new Map<number, { count: number; nanos: number }>()
  for (const [at, id] of (samples ?? []).entries()) {
    const sum = spent.get(id) ?? { count: 0, nanos: 0 }
    // The next delta is the time until the next sample.
    const micros = Math.max(0, timeDeltas?.[at + 1] ?? CPU_PERIOD_MICROS)
    spent.set(id, { count: sum.count + 1, nanos: sum.nanos + micros * 1000 })
  }
  for (const [id, { count, nanos }] of spent) {
    if (IDLE.has(frames.get(id)?.functionName ?? '')) continue
    const stack: number[] = []
    for (let at: number | undefined = id; at !== undefined; at = parentOf.get(at)) {
      const frame = frames.get(at)
      if (frame !== undefined && frame.functionName !== '(root)')
        stack.push(builder.locationOf(frame))
    }
    builder.add(stack, [count, nanos])
  }
  return builder.build({
    kinds: [
      ['samples', 'count'],
      ['cpu', 'nanoseconds'],
    ],
    period: CPU_PERIOD_MICROS * 1000,
    durationNanos: (endTime - startTime) * 1000,
  })
}

export function heapProfile(head: HeapNode): Uint8Array {
  const builder = new ProfileBuilder()
  const visit = (node: HeapNode, outer: readonly number[]): void => {
    const isRoot = node.callFrame.functionName === '(root)'
    const stack = isRoot ? outer : [builder.locationOf(node.callFrame), ...outer]
    if (node.selfSize > 0) {
      const count = Math.max(1, Math.round(node.selfSize / HEAP_PERIOD_BYTES))
      builder.add(stack, [count, node.selfSize])
    }
    for (const child of node.children) visit(child, stack)
  }
  visit(head, [])
  return builder.build({
    kinds: [
      ['inuse_objects', 'count'],
      ['inuse_space', 'bytes'],
    ],
    period: HEAP_PERIOD_BYTES,
    durationNanos: 0,
  })
}
