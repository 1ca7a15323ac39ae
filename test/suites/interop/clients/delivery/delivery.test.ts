// Goal: the application of every listed client gets every event in order, or learns that it did not. Method: a table of
// scenarios, with one driver for each client library, directly and through proxies. No cell may be worse than the outcomes
// that were recorded with etcd and with earlier releases, except that a documented limit may end a watch visibly.
// INTEROP_OURS tests another server, and UPDATE_GOLDEN=1 records it.
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { sampled } from '../../../../support/sampled.js'
import { describeWith } from '../../support/requirements.js'
import { CLIENTS, type Client } from './clients.js'
import { isAtLeast, leastOutcome, type Outcome } from './outcomes.js'
import { play } from './play.js'
import { record } from './recordings.js'
import { SCENARIOS, type Scenario } from './scenarios.js'
import { Server } from './server.js'
import { V2Writer } from './v2-writer.js'
import { V3Writer } from './v3-writer.js'

const IS_RECORDING = process.env.UPDATE_GOLDEN === '1' && process.env.INTEROP_OURS !== undefined
const NEEDS = [...new Set(CLIENTS.flatMap(({ needs }) => needs))]
const NAMES = SCENARIOS.map(({ name }) => name)

const shared = new Map<string, Server>()
let prefixCount = 0

async function serverFor({ isAlone, memoryBytes }: Scenario, api: 'v2' | 'v3'): Promise<Server> {
  const key = `${api} ${memoryBytes}`
  const server = (!isAlone && shared.get(key)) || (await Server.start(api, memoryBytes))
  if (isAlone) onTestFinished(() => server.stop())
  else shared.set(key, server)
  onTestFinished(({ task }) => {
    if (task.result?.state === 'fail') console.error(server.logs())
  })
  return server
}

function takesPart(scenario: Scenario, client: Client): boolean {
  if (client.api === 'v2' && !scenario.hasV2) return false
  if (client.isCache && scenario.call === 'resumed watch') return false
  return scenario.isFor?.(client) ?? true
}

async function playWith(api: 'v2' | 'v3', scenario: Scenario) {
  const goalOf = (client: Client): Outcome =>
    IS_RECORDING ? 'complete' : leastOutcome(scenario, client)
  const clients = CLIENTS.filter(
    (client) => (client.api === 'v2') === (api === 'v2') && takesPart(scenario, client),
  )
  if (clients.length === 0) return []
  const goals = new Map(clients.map((client) => [client, goalOf(client)]))
  const server = await serverFor(scenario, api)
  const writer = new (api === 'v2' ? V2Writer : V3Writer)(server.url, `/rows/${++prefixCount}/`)
  return play({ scenario, server, writer, goals })
}

describeWith(['daemon', 'nginx', ...NEEDS], 'event delivery', () => {
  afterAll(() => Promise.all([...shared.values()].map((server) => server.stop())))

  for (const scenario of sampled(SCENARIOS, Math.ceil(SCENARIOS.length / 2)))
    test(scenario.name, { timeout: 600_000 }, async () => {
      const cells = (await Promise.all([playWith('v3', scenario), playWith('v2', scenario)])).flat()
      if (IS_RECORDING) return record(scenario.name, cells, NAMES)
      const failures = cells
        .filter(({ outcome, goal }) => !isAtLeast(outcome, goal))
        .map(
          ({ client, outcome, goal, detail }) => `${client}: ${outcome}, not ${goal} (${detail})`,
        )
      expect(failures).toEqual([])
    })
})
