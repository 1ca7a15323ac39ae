/**
 * Option names that other etcd clients and other stores have, and what to write instead. Ignoring
 * one of them would change what a call reads, writes or waits for.
 */

interface Mistake {
  /** The calls that it applies to. */
  readonly calls: RegExp
  /** The names, in lower case and without `_` and `-`. */
  readonly names: RegExp
  readonly hint: string
}

const PUTS = /\bput\b/
const READS = /\b(get|list|scan|count)\b/
const WAITS = /^(lock|tryLock|campaign)\b/

const MISTAKES: readonly Mistake[] = [
  {
    calls: /^(update|transact)\b/,
    names: /^(ttl.*|lease.*)$/,
    hint: 'Attach a lease with store.put(key, value, { lease }) inside transact().',
  },
  {
    calls: PUTS,
    names: /^(ttl.*|expir.*|ex|px|lease.+)$/,
    hint: 'To make a key expire, pass { lease: await client.lease(seconds) }.',
  },
  {
    calls: /\b(put|delete)\b/,
    names: /^(if.*|nx|xx|cas|prev(exist|value|index)|value|version|(mod|create)?revision)$/,
    hint: 'For a conditional write, use txn({ if: [{ key, exists: false }], do: [...] }).',
  },
  {
    calls: PUTS,
    names: /^(ignore(value|lease)|prev(kv|ious)?)$/,
    hint: 'Use transact(), or client.rpc.call(METHODS.put, request).',
  },
  {
    calls: /\b(get|list|scan|count|delete|watch|condition)\b/,
    names: /^((with|is)?prefix|recursive|range(end)?|from(key)?|to|end)$/,
    hint: "Select keys with { prefix: 'a/' } or { from: 'a', to: 'c' } in place of the key.",
  },
  {
    calls: /\bdelete\b/,
    names: /^(prev(kv|ious)?|limit|dryrun)$/,
    hint: 'It deletes all selected keys. To get them, use { delete, previous: true } in txn().',
  },
  {
    calls: READS,
    names: /^(rev(ision)?|(from|start|at)rev(ision)?|limit)$/,
    hint: 'Use list(keys, { revision, limit }).',
  },
  {
    calls: READS,
    names: /^(sort.*|order.*|reverse|desc.*|offset|skip|filter.*|countonly|(min|max).*revision)$/,
    hint: 'Entries are in key order. For more, use client.rpc.call(METHODS.range, request).',
  },
  {
    calls: /^watch\b/,
    names: /^(rev(ision)?|(from|start)rev(ision)?|since|waitindex)$/,
    hint: 'Use watch(keys, { fromRevision }).',
  },
  { calls: /^watch\b/, names: /^prev(kv)?$/, hint: 'Use watch(keys, { previous: true }).' },
  {
    calls: /^watch\b/,
    names: /^requireleader$/,
    hint: "Use watch(keys, { onNoLeader: 'throw' }).",
  },
  {
    calls: /^watch\b/,
    names: /^(filters?|no(put|delete))$/,
    hint: 'Check the type of each change in the loop.',
  },
  {
    calls: /\bcondition\b/,
    names: /^(op|operator|result|compare|cmp|not)$/,
    hint: "The operator is { is: '=' }, '!=', '<' or '>'.",
  },
  { calls: WAITS, names: /^ttl.*$/, hint: 'Use { ttlSeconds }.' },
  {
    calls: /^register\b/,
    names: /^(ttl.*|lease.*)$/,
    hint: 'A registration has its own lease. Use { ttlSeconds }.',
  },
  {
    calls: WAITS,
    names: /^(lease.+|session)$/,
    hint: 'Use { lease: await client.lease(seconds) }.',
  },
  {
    calls: /^(lock|campaign)\b/,
    names: /^(timeout.*|deadline|wait.*|(non)?blocking)$/,
    hint: 'Limit the wait with { timeoutMs }, or use tryLock().',
  },
  {
    calls: /^lease\b/,
    names: /^(id|(auto)?(keepalive|renew))$/,
    hint: 'To choose the ID or to skip renewals, use client.rpc.call(METHODS.leaseGrant, request).',
  },
  {
    calls: /^(connect|client)\(\)$/,
    names: /^(key)?prefix$/,
    hint: "Use { namespace: 'app/' }.",
  },
]

/** Options that do not change the result of a call that succeeds. */
const HARMLESS = new Set(['timeoutMs', 'signal', 'serializable', 'keysOnly', 'prefetch'])
/** In shorter names, a difference of one letter is more likely another word than a typo. */
const TYPO_LENGTH_MIN = 5

const normalized = (name: string): string => name.toLowerCase().replace(/[_-]/g, '')

/** Whether one insertion, deletion, substitution or transposition turns `a` into `b`. */
function isTypo(a: string, b: string): boolean {
  if (a === b) return true
  if (b.length < TYPO_LENGTH_MIN) return false
  let at = 0
  while (a[at] === b[at]) at += 1
  const matches = (skipA: number, skipB: number): boolean =>
    a.slice(at + skipA) === b.slice(at + skipB)
  const isSwapped = a[at] === b[at + 1] && a[at + 1] === b[at] && matches(2, 2)
  return matches(1, 0) || matches(0, 1) || matches(1, 1) || isSwapped
}

/** The known name that `name` is a misspelling of. */
export const intendedName = (name: string, known: readonly string[]): string | undefined =>
  known.find((one) => isTypo(normalized(name), normalized(one)))

/** What to write instead of an unknown option, or undefined if ignoring it is harmless. */
export function remedyFor(
  call: string,
  name: string,
  known: readonly string[],
): string | undefined {
  const intended = intendedName(name, known)
  // A wrong connection setting makes a call fail visibly, unless it is the namespace.
  const matters = call.startsWith('connect')
    ? intended === 'namespace'
    : !HARMLESS.has(intended ?? '')
  if (intended !== undefined && matters) return `Did you mean "${intended}"?`
  return MISTAKES.find(({ calls, names }) => calls.test(call) && names.test(normalized(name)))?.hint
}

/** Names of the high-level API and of other clients, which no gRPC request has in that sense. */
const FOREIGN_FIELDS = /^(ttl.*|(with|is)?prefix|recursive|from.*|to|if|do|then|else|previous)$/

/** Whether an unknown field of a gRPC request was probably meant to have an effect. */
export function isMistakenField(name: string, fields: readonly string[]): boolean {
  const given = normalized(name)
  const overlaps = (field: string): boolean => field.includes(given) || given.includes(field)
  const isSimilar =
    intendedName(name, fields) !== undefined || fields.map(normalized).some(overlaps)
  return isSimilar || FOREIGN_FIELDS.test(given)
}
