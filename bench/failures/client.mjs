/**
 * The Node.js clients of the failure benchmark, with their default settings; see clients.mjs.
 * Arguments: the library, the timeout in seconds, then the endpoints.
 */
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'

const INTERVAL_MS = 20
const WARM_UP_PUTS = 30
const WARM_UP_TIMEOUT_MS = 60_000
const VALUE = 'v'.repeat(1000)

const [library, timeoutSeconds, ...endpoints] = process.argv.slice(2)

const LIBRARIES = {
  'etcd-server': async () => {
    const { connect } = await import('etcd-server/client')
    const etcd = connect({ endpoints })
    return {
      put: (timeoutMs) => etcd.put(library, VALUE, { timeoutMs }),
      get: (timeoutMs) => etcd.get(library, { timeoutMs }),
    }
  },
  etcd3: async () => {
    const { Etcd3 } = await import('etcd3')
    let attemptTimeoutMs
    // Each attempt gets its own deadline. With one per call, the retries after a timeout would fail
    // at once, and open the circuit breakers of the healthy members.
    const defaultCallOptions = () => ({ deadline: Date.now() + attemptTimeoutMs })
    const etcd = new Etcd3({ hosts: endpoints, defaultCallOptions })
    const run = (call, timeoutMs) => {
      attemptTimeoutMs = timeoutMs
      return call.exec()
    }
    return {
      put: (timeoutMs) => run(etcd.put(library).value(VALUE), timeoutMs),
      get: (timeoutMs) => run(etcd.get(library), timeoutMs),
    }
  },
}

const { put, get } = await LIBRARIES[library]()
const phases = []
const calls = []
let isStopped = false

async function startCalls() {
  const startedMs = performance.now()
  while (!isStopped) {
    const phase = phases.at(-1)
    const call = calls.length % 2 === 0 ? put : get
    phase.calls += 1
    calls.push(call(timeoutSeconds * 1000).catch(() => phase.failed++))
    await sleep(Math.max(0, startedMs + calls.length * INTERVAL_MS - performance.now()))
  }
}

for (let count = 0; count < WARM_UP_PUTS; count++) await put(WARM_UP_TIMEOUT_MS)
process.stdout.write('ready\n')
for await (const _line of createInterface(process.stdin)) {
  phases.push({ calls: 0, failed: 0 })
  if (phases.length === 1) void startCalls()
}
isStopped = true
await Promise.all(calls)
process.stdout.write(`${JSON.stringify({ phases })}\n`, () => process.exit())
