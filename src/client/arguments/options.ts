import type { ClientCallOptions } from '../../net/grpc/client-channel.js'
import { intendedName, remedyFor } from './mistakes.js'
import { invalid, isRecord, toNumber, toSignal } from './values.js'

/** The options that every call accepts. */
export interface RequestOptions {
  /**
   * Cancels the call, which then rejects with a ClientError of status 1. A write that was already
   * sent may still be applied.
   */
  readonly signal?: AbortSignal | undefined
  /** The timeout of each request of this call, in ms. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined
}

const REQUEST_OPTIONS = ['signal', 'timeoutMs']
/** Beyond this many distinct warnings, no more are emitted. */
const WARNINGS_MAX = 100
const warned = new Set<string>()

/** Emits a process warning. */
export const warn = (message: string): void =>
  process.emitWarning(message, { type: 'EtcdClientWarning' })

/** Emits a process warning, once per message. */
export function warnOnce(message: string): void {
  if (warned.has(message) || warned.size >= WARNINGS_MAX) return
  warned.add(message)
  warn(message)
}

/** Throws a TypeError unless `options` is an object of options. */
export function checkIsOptions(call: string, options: unknown): void {
  if (isRecord(options) && typeof options.revoke === 'function')
    throw new TypeError(`${call}: pass the lease as an option: { lease }`)
  if (typeof options === 'object' && options !== null && 'addEventListener' in options)
    throw new TypeError(`${call}: pass the signal as an option: { signal }`)
  if (isRecord(options)) return
  const hint = typeof options === 'function' ? 'Calls take no callback: await the result.' : ''
  throw invalid(`${call}: the options`, 'an object', options, hint)
}

/**
 * Checks the names of options. An unknown option is a TypeError if the call would do the wrong
 * thing without it, and otherwise causes one warning.
 */
export function checkOptions(call: string, options: object, known: readonly string[]): void {
  checkIsOptions(call, options)
  for (const name in options) {
    if (known.includes(name)) continue
    const value: unknown = Reflect.get(options, name)
    if (value === undefined || value === null) continue
    const remedy = isOff(name, value) ? undefined : remedyFor(call, name, known)
    if (remedy !== undefined) throw new TypeError(`${call}: unknown option "${name}". ${remedy}`)
    const intended = intendedName(name, known)
    const hint = intended ? `Did you mean "${intended}"?` : `The options are ${known.join(', ')}.`
    warnOnce(`${call}: the unknown option "${name}" is ignored. ${hint}`)
  }
}

/** Whether an option only switches off a feature that the call lacks, as `prefix: false` does. */
const isOff = (name: string, value: unknown): boolean =>
  value === false && !/exist|keep_?alive|renew|blocking|wait/i.test(name)

/** Checks the options of a call that accepts `others` besides the RequestOptions. */
export function requestOptions(
  call: string,
  options: RequestOptions,
  defaults: Readonly<{ timeoutMs?: number }>,
  others?: readonly string[],
): Pick<ClientCallOptions, 'signal' | 'timeoutMs'> {
  checkOptions(call, options, others ? [...others, ...REQUEST_OPTIONS] : REQUEST_OPTIONS)
  if (options.signal === undefined && options.timeoutMs === undefined) return defaults
  const signal = toSignal(options.signal, `${call}: signal`)
  const timeoutMs = options.timeoutMs ?? defaults.timeoutMs
  return {
    ...(timeoutMs === undefined ? {} : { timeoutMs: toNumber(timeoutMs, `${call}: timeoutMs`) }),
    ...(signal === undefined ? {} : { signal }),
  }
}
