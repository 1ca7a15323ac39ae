/**
 * Measures one fault on one new cluster. run.mjs starts it in new network and mount namespaces. It
 * sends a message when it is ready, waits for a message, measures, and sends the result.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { FAULTS } from './faults.mjs'
import { createNetwork, Machine } from './machine.mjs'

const LEADER_TIMEOUT_MS = 60_000
const LOAD_BEFORE_FAULT_MS = 1000

if (process.send === undefined) throw new Error('run bench/failures/run.mjs instead of this file')
const { fault, program, clientProgram, directory, seconds } = JSON.parse(process.argv[2])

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

for (const machine of machines) machine.start(program, machines)
await findLeader()
const endpoints = machines.map(({ clientUrl }) => clientUrl)
// Without an environment, the client ignores any proxy settings.
const client = spawn(clientProgram, endpoints, { stdio: ['pipe', 'pipe', 'inherit'], env: {} })
process.on('exit', () => client.kill())
client.on('exit', (code) => code === 0 || process.exit(1))
const lines = createInterface(client.stdout)
await once(lines, 'line')
process.send('ready')
await once(process, 'message')

client.stdin.write('\n')
await sleep(LOAD_BEFORE_FAULT_MS)
const leader = await findLeader()
FAULTS[fault].inject(leader, ...machines.filter((machine) => machine !== leader))
await sleep(seconds * 1000)
client.stdin.end()
const [result] = await once(lines, 'line')
process.send(JSON.parse(result))
