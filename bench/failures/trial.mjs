/**
 * Measures one fault on one new cluster. run.mjs starts it in new network and mount namespaces. It
 * sends a message when it is ready, waits for a message, measures, and sends the result.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { CLIENTS } from './clients.mjs'
import { FAULTS } from './faults.mjs'
import { createNetwork, Machine } from './machine.mjs'

const LEADER_TIMEOUT_MS = 60_000
/** Long enough for a new process to reach its usual speed. */
const LOAD_BEFORE_FAULT_MS = 5000

if (process.send === undefined) throw new Error('run bench/failures/run.mjs instead of this file')
const settings = JSON.parse(process.argv[2])
const { program, directory, detectionSeconds } = settings
const fault = FAULTS[settings.fault]
const { seconds = settings.seconds, timeoutSeconds = 3 } = fault

createNetwork()
const machines = [1, 2, 3].map((number) => new Machine(number, directory))
process.on('exit', () => {
  for (const machine of machines) machine.destroy()
})
for (const event of ['SIGINT', 'SIGTERM', 'SIGHUP', 'disconnect'])
  process.on(event, () => process.exit())

async function findLeader() {
  const deadlineMs = performance.now() + LEADER_TIMEOUT_MS
  for (; performance.now() < deadlineMs; await sleep(100)) {
    const roles = await Promise.all(machines.map((machine) => machine.role()))
    const leader = machines[roles.indexOf('leader')]
    if (leader !== undefined && !roles.includes(undefined)) return leader
  }
  throw new Error('the members did not elect a leader')
}

function startClient(name, broken) {
  const { command, hasOneEndpoint } = CLIENTS[name]
  const endpoints = (hasOneEndpoint ? [broken] : machines).map(({ clientUrl }) => clientUrl)
  const [file, ...words] = command({ ...settings, timeoutSeconds })
  // Without an environment, the client ignores any proxy settings.
  const stdio = ['pipe', 'pipe', 'inherit']
  const child = spawn(file, [...words, ...endpoints], { stdio, env: {} })
  process.on('exit', () => child.kill())
  child.on('exit', (code) => code === 0 || process.exit(1))
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  return { name, input: child.stdin, nextLine: async () => (await lines.next()).value }
}

for (const machine of machines) machine.start(program, machines)
const leader = await findLeader()
const followers = machines.filter((machine) => machine !== leader)
const broken = fault.breaksFollower ? followers[0] : leader
const clients = settings.clients.map((name) => startClient(name, broken))
const startNextPhase = () => {
  for (const { input } of clients) input.write('\n')
}
for (const { nextLine } of clients) await nextLine()
process.send('ready')
await once(process, 'message')

startNextPhase()
await sleep(LOAD_BEFORE_FAULT_MS)
if ((await findLeader()) !== leader) throw new Error('the leader changed before the fault')
startNextPhase()
fault.inject(leader, ...followers)
await sleep(detectionSeconds * 1000)
startNextPhase()
await sleep((seconds - detectionSeconds) * 1000)
for (const { input } of clients) input.end()
for (const machine of machines) machine.heal()
const results = {}
for (const { name, nextLine } of clients) results[name] = JSON.parse(await nextLine())
process.send(results)
