/** Runs one scenario with several clients at once. */
import { onTestFinished } from 'vitest'
import { pause } from '../../support/until.js'
import type { Client } from './clients.js'
import { Driver } from './driver.js'
import { isAtLeast, type Outcome } from './outcomes.js'
import type { Scenario } from './scenarios.js'
import type { Server } from './server.js'
import { PASSWORD, USER, type Writer } from './writer.js'

/** A client is silent once no client has made progress for this long. Only a failing or recording run waits for it. */
const SILENCE_MS = 60_000

export interface Cell {
  readonly client: string
  readonly outcome: Outcome
  readonly goal: Outcome
  readonly detail: string
}

interface Play {
  readonly scenario: Scenario
  readonly server: Server
  readonly writer: Writer
  /** Each client, with the outcome after which there is no need to wait for a better one. */
  readonly goals: ReadonlyMap<Client, Outcome>
}

function startDriver({ scenario, server, writer }: Play, client: Client, revision: number): Driver {
  const driver = new Driver(client, {
    CALL: scenario.call === 'list' ? 'list' : 'watch',
    ENDPOINT: server.urls[client.route ?? 'direct'] ?? '',
    BEHIND_PROXY: client.route === 'nginx' ? 'yes' : '',
    ...(client.route === 'tls' && {
      NODE_EXTRA_CA_CERTS: server.caFile,
      REQUESTS_CA_BUNDLE: server.caFile,
    }),
    PREFIX: writer.prefix,
    REVISION: String(revision),
    PREVIOUS: scenario.wantsPrevious ? 'yes' : '',
    LARGE: scenario.isLarge ? 'yes' : '',
    USERNAME: scenario.hasPassword ? USER : '',
    PASSWORD: scenario.hasPassword ? PASSWORD : '',
  })
  onTestFinished(() => driver.stop())
  return driver
}

/** Waits until the condition holds for every driver that has not ended, or until all are silent. */
async function settle(drivers: readonly Driver[], holds: (driver: Driver) => boolean) {
  const startedAt = Date.now()
  const isSilent = (): boolean =>
    Date.now() - Math.max(startedAt, ...drivers.map(({ activeAt }) => activeAt)) > SILENCE_MS
  while (!drivers.every((driver) => driver.hasEnded || holds(driver)) && !isSilent())
    await pause(50)
  return drivers.filter(holds)
}

/** Returns the drivers whose watches worked when the scenario began. */
async function act({ scenario, server, writer }: Play, drivers: readonly Driver[]) {
  const ready = await settle(drivers, ({ isReady }) => isReady)
  await writer.put('first')
  const started = await settle(ready, ({ eventCount }) => eventCount > 0)
  if (scenario.isPaused) for (const driver of started) driver.signal('SIGSTOP')
  await scenario.act?.(writer, server)
  for (const driver of started) driver.signal('SIGCONT')
  return started
}

/** Returns what each client saw. */
export async function play(options: Play): Promise<Cell[]> {
  const { scenario, writer, goals } = options
  const { call, wantsPrevious = false } = scenario
  await writer.put('before')
  let from = writer.revision + 1
  await scenario.prepare?.(writer)
  if (call === 'watch') from = writer.revision + 1
  const revision = call === 'resumed watch' ? from : 0
  const drivers = [...goals.keys()].map((client) => startDriver(options, client, revision))
  const started = call === 'watch' ? await act(options, drivers) : drivers
  // A watch must also continue after the events of the scenario.
  if (call !== 'list') await writer.put('last', scenario.lastBytes)

  const { history } = writer
  const expected = call === 'list' ? history.listed() : history.watched(from, wantsPrevious)
  const cached = call !== 'list' && wantsPrevious ? history.watched(from, false) : expected
  const outcomeOf = (driver: Driver) => driver.outcome(driver.client.isCache ? cached : expected)
  const goalOf = ({ client }: Driver): Outcome => goals.get(client) ?? 'complete'
  await settle(started, (driver) => {
    const outcome = outcomeOf(driver)
    return outcome === 'wrong' || outcome === 'listed again' || isAtLeast(outcome, goalOf(driver))
  })
  return drivers.map((driver) => ({
    client: driver.client.name,
    outcome: started.includes(driver) ? outcomeOf(driver) : 'not started',
    goal: goalOf(driver),
    detail: driver.detail,
  }))
}
