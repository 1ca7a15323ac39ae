import { bytesFromText } from '../../../../base/bytes/byte-text.js'
import { type Revision, revision } from '../../../../base/ids.js'
import { prefixEnd } from '../../../../base/prefix-end.js'
import { CommandFailure, EXIT } from '../../../../cli/command-failure.js'
import { goQuote } from '../../../../cli/go-value.js'
import type { EtcdClient } from '../../../../client/client.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { setInterval } from '../../../../platform/timers.js'
import { CompactionRequest, DeleteRangeRequest, RangeRequest } from '../../../../wire/rpc.js'
import { clientOf } from '../../session/each-endpoint.js'
import type { Session } from '../../session/session.js'
import { type LoadReport, runLoad } from './load-generator.js'
import { ProgressBar } from './progress-bar.js'
import { residentBytes } from './resident-memory.js'

/** Timeout of each cleanup call after the load. */
const CLEANUP_TIMEOUT_MS = 30_000
const PERFORMANCE_S = 60
const SLOWEST_S_MAX = 0.5
const DEVIATION_S_MAX = 0.1
/** Fraction of the target rate that must be reached. */
const RATE_SHARE_MIN = 0.9

type Load = 's' | 'm' | 'l' | 'xl'
const ALIASES: Readonly<Record<string, Load>> = {
  s: 's',
  small: 's',
  m: 'm',
  medium: 'm',
  l: 'l',
  large: 'l',
  xl: 'xl',
  xLarge: 'xl',
} as const
/** Target puts per second, and the number of clients. */
const PERFORMANCE: Readonly<Record<Load, readonly [number, number]>> = {
  s: [150, 50],
  m: [1000, 200],
  l: [8000, 500],
  xl: [15_000, 1000],
}
/** Number of keys, and of clients. */
const SCALE: Readonly<Record<Load, readonly [number, number]>> = {
  s: [10_000, 50],
  m: [100_000, 200],
  l: [1_000_000, 500],
  xl: [3_000_000, 1000],
}

function loadOf({ flags }: Session): Load {
  const given = flags.text('load')
  const load = ALIASES[given]
  if (load !== undefined) return load
  throw new CommandFailure(`unknown load option ${given}`, EXIT.badFeature)
}

/**
 * Creates the clients, each with its own connection. Fails if the prefix already has keys, because
 * the check deletes the prefix afterwards.
 */
async function prepare(session: Session, count: number, hint: string): Promise<EtcdClient[]> {
  const prefix = session.flags.text('prefix')
  const settings = await session.settings()
  const { kvs } = await session.call(
    METHODS.range,
    RangeRequest.create({ ...rangeOf(prefix), limit: 1 }),
  )
  if (kvs.length > 0) {
    const text = `prefix ${goQuote(prefix)} has keys. Delete with ${hint} first`
    throw new CommandFailure(text, EXIT.invalidInput)
  }
  return Array.from({ length: count }, () => session.connectTo(settings))
}

function rangeOf(prefix: string): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  const key = bytesFromText(prefix)
  return { key, rangeEnd: prefixEnd(key) }
}

/** Deletes the check's keys, then compacts and defragments if requested. */
async function cleanUp(session: Session): Promise<void> {
  const { console, flags } = session
  const client = await session.client()
  const options = { timeoutMs: CLEANUP_TIMEOUT_MS }
  let at: Revision
  try {
    const request = DeleteRangeRequest.create(rangeOf(flags.text('prefix')))
    const { header } = await client.call(METHODS.deleteRange, request, options)
    at = header?.revision ?? revision(0)
  } catch (error) {
    const { goText } = ClientError.from(error)
    console.out(`FAIL: Cleanup failed during key deletion: ERROR(${goText})\n`)
    return
  }
  if (flags.isOn('auto-compact')) {
    console.out(`Compacting with revision ${at}\n`)
    const request = CompactionRequest.create({ revision: at, physical: true })
    await client.call(METHODS.compact, request, options)
    console.out(`Compacted with revision ${at}\n`)
  }
  if (!flags.isOn('auto-defrag')) return
  for (const endpoint of (await session.settings()).endpoints) {
    console.out(`Defragmenting ${goQuote(endpoint)}\n`)
    await (await clientOf(session, endpoint)).call(METHODS.defragment, {}, options)
    console.out(`Defragmented ${goQuote(endpoint)}\n`)
  }
}

function failureLines({ failures }: LoadReport): string {
  if (failures.size === 0) return ''
  const lines = [...failures].map(([text, count]) => `FAIL: ERROR(${text}) -> ${count}\n`)
  return `FAIL: too many errors\n${lines.join('')}`
}

export async function checkPerformance(session: Session): Promise<void> {
  const { console, flags } = session
  const [limit, clientCount] = PERFORMANCE[loadOf(session)]
  const prefix = flags.text('prefix')
  const clients = await prepare(session, clientCount, `'etcdctl del --prefix ${prefix}'`)
  const bar = new ProgressBar(console, PERFORMANCE_S)
  const ended = new AbortController()
  const end = (): void => ended.abort()
  process.once('SIGINT', end)
  const second = setInterval(() => bar.add(1), 1000)
  const timer = setTimeout(end, PERFORMANCE_S * 1000)
  const report = await runLoad({
    clients,
    prefix,
    keyBytes: 256,
    valueBytes: 1024,
    perSecond: limit,
    signal: ended.signal,
  })
  clearInterval(second)
  clearTimeout(timer)
  bar.finish()
  await cleanUp(session)
  const { perSecond, slowestS, deviationS } = report
  const rate = Math.floor(perSecond) + 1
  const isThroughputOk = perSecond / limit > RATE_SHARE_MIN
  const isLatencyOk = slowestS <= SLOWEST_S_MAX
  const isSteady = deviationS <= DEVIATION_S_MAX
  const [slowest, deviation] = [slowestS, deviationS].map((one) => `${one.toFixed(6)}s`)
  const isGood = report.failures.size === 0 && isThroughputOk && isLatencyOk && isSteady
  console.out(
    failureLines(report) +
      (isThroughputOk
        ? `PASS: Throughput is ${rate} writes/s\n`
        : `FAIL: Throughput too low: ${rate} writes/s\n`) +
      (isLatencyOk
        ? `PASS: Slowest request took ${slowest}\n`
        : `Slowest request took too long: ${slowest}\n`) +
      (isSteady ? `PASS: Stddev is ${deviation}\n` : `Stddev too high: ${deviation}\n`) +
      (isGood ? 'PASS\n' : 'FAIL\n'),
  )
  if (!isGood) throw new CommandFailure('')
}

export async function checkScale(session: Session): Promise<void> {
  const { console, flags } = session
  const [puts, clientCount] = SCALE[loadOf(session)]
  const prefix = flags.text('prefix')
  const clients = await prepare(session, clientCount, `etcdctl del --prefix ${prefix}`)
  const memory = async (when: string): Promise<number> => {
    const found = await residentBytes(await session.settings())
    if (typeof found === 'number') return found
    console.out(
      `${found}\nFAIL: Could not read process_resident_memory_bytes ${when} the put operations.\n`,
    )
    throw new CommandFailure('')
  }
  const before = await memory('before')
  console.out(
    `Start data scale check for work load [${puts} key-value pairs, 1024 bytes per key-value, ` +
      `${clientCount} concurrent clients].\n`,
  )
  const bar = new ProgressBar(console, puts)
  const onPut = (): void => bar.add(1)
  const report = await runLoad({ clients, prefix, keyBytes: 512, valueBytes: 512, puts, onPut })
  bar.finish()
  const after = await memory('after')
  await cleanUp(session)
  if (report.failures.size > 0) {
    console.out(failureLines(report))
    throw new CommandFailure('')
  }
  const megabytes = ((after - before) / (1024 * 1024)).toFixed(2)
  console.out(`PASS: Approximate system memory used : ${megabytes} MB.\n`)
}
