/** One operation on one register, as its client saw it. */
export interface RegisterOperation {
  readonly calledUs: number
  /** Infinity if no response arrived: the operation may or may not have taken effect. */
  readonly returnedUs: number
  readonly kind: 'write' | 'read' | 'compare-and-set'
  /** The value written, or the value that a read returned. Undefined = the key is absent. */
  readonly value: string | undefined
  /** For compare-and-set: the expected value, and whether it matched; undefined = unknown. */
  readonly needs?: string | undefined
  readonly succeeded?: boolean | undefined
}

/**
 * The maximum number of operations in one window. Each is one bit in the set of linearized
 * operations.
 */
export const WINDOW_OPERATIONS_MAX = 500
/**
 * The number of steps after which a search is abandoned. The other checker has already checked the
 * same history.
 */
const STEPS_MAX = 50_000

interface Entry {
  readonly operation: number
  readonly isCall: boolean
  previous: Entry | undefined
  next: Entry | undefined
  /** For a call, its return. */
  match: Entry | undefined
}

/** The register's state after the operation; undefined if its response is impossible. */
function step(
  state: string | undefined,
  operation: RegisterOperation,
): { readonly state: string | undefined } | undefined {
  const isOpen = operation.returnedUs === Number.POSITIVE_INFINITY
  switch (operation.kind) {
    case 'write':
      return { state: operation.value }
    case 'read':
      return isOpen || operation.value === state ? { state } : undefined
    case 'compare-and-set': {
      const holds = operation.needs === state
      if (!isOpen && operation.succeeded !== undefined && operation.succeeded !== holds)
        return undefined
      return { state: holds ? operation.value : state }
    }
  }
}

/** Calls and returns in time order. A return sorts after a call at the same time. */
function linked(operations: readonly RegisterOperation[]): Entry {
  const points = operations.flatMap(({ calledUs, returnedUs }, operation) => [
    { operation, isCall: true, atUs: calledUs },
    { operation, isCall: false, atUs: returnedUs },
  ])
  points.sort((a, b) =>
    a.atUs === b.atUs ? Number(b.isCall) - Number(a.isCall) : a.atUs < b.atUs ? -1 : 1,
  )
  const head: Entry = {
    operation: -1,
    isCall: false,
    previous: undefined,
    next: undefined,
    match: undefined,
  }
  const calls = new Map<number, Entry>()
  let last = head
  for (const { operation, isCall } of points) {
    const entry: Entry = { operation, isCall, previous: last, next: undefined, match: undefined }
    last.next = entry
    last = entry
    if (isCall) calls.set(operation, entry)
    else {
      const call = calls.get(operation)
      if (call !== undefined) call.match = entry
    }
  }
  return head
}

function unlink(entry: Entry | undefined): void {
  if (entry?.previous !== undefined) entry.previous.next = entry.next
  if (entry?.next !== undefined) entry.next.previous = entry.previous
}

function relink(entry: Entry | undefined): void {
  if (entry?.previous !== undefined) entry.previous.next = entry
  if (entry?.next !== undefined) entry.next.previous = entry
}

/**
 * Whether some order of the operations, each between its call and its return, explains all
 * responses: the algorithm of Wing and Gong with Lowe's memoization. It ignores logs and revisions.
 * It is exponential in the worst case, so it is given small windows of one key.
 */
export function isLinearizable(
  operations: readonly RegisterOperation[],
  initial: string | undefined,
): boolean | 'undecided' {
  if (operations.length > WINDOW_OPERATIONS_MAX) throw new Error('the window is too large')
  const head = linked(operations)
  const placed = new Uint8Array(operations.length)
  const tried = new Set<string>()
  const stack: { readonly entry: Entry; readonly state: string | undefined }[] = []
  let state = initial
  let certainLeft = operations.filter(
    ({ returnedUs }) => returnedUs !== Number.POSITIVE_INFINITY,
  ).length
  let entry = head.next
  // Operations that never returned may be omitted, so only the completed ones must be linearized.
  for (let steps = 0; certainLeft > 0; steps++) {
    if (steps >= STEPS_MAX) return 'undecided'
    if (entry?.isCall === true) {
      const operation = operations[entry.operation]
      const after = operation === undefined ? undefined : step(state, operation)
      if (after !== undefined && operation !== undefined) {
        placed[entry.operation] = 1
        const key = `${placed.join('')}|${after.state ?? '\0'}`
        if (!tried.has(key)) {
          tried.add(key)
          stack.push({ entry, state })
          state = after.state
          if (operation.returnedUs !== Number.POSITIVE_INFINITY) certainLeft--
          unlink(entry)
          unlink(entry.match)
          entry = head.next
          continue
        }
        placed[entry.operation] = 0
      }
      entry = entry.next
      continue
    }
    // A return that cannot be delayed, or the end of the list: backtrack.
    const last = stack.pop()
    if (last === undefined) return false
    const operation = operations[last.entry.operation]
    placed[last.entry.operation] = 0
    if (operation !== undefined && operation.returnedUs !== Number.POSITIVE_INFINITY) certainLeft++
    state = last.state
    relink(last.entry.match)
    relink(last.entry)
    entry = last.entry.next
  }
  return true
}
