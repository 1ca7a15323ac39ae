// Goal: in every state, a stop and a further failure close each run once, in the right way, and
// report at most one fatal error. Method: scripted runs, whose start and close the test completes.
import { setImmediate as settle } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { InvariantViolation } from '../../../src/base/invariant.js'
import { ServerLifecycle, type ServerRun } from '../../../src/server/lifecycle/server-lifecycle.js'

class Damaged extends Error {}

interface ScriptedRun extends ServerRun {
  endStart: (error?: Error) => void
  endClose: () => void
}

const STATES = ['starting', 'serving', 'restarting', 'repairing', 'stopping', 'stopped'] as const
type State = (typeof STATES)[number]

class Server {
  readonly events: string[] = []
  readonly lifecycle = new ServerLifecycle<ScriptedRun, string>({
    createRun: (abort, damage) => {
      if (damage !== undefined) this.events.push(`repair ${damage}`)
      const run: ScriptedRun = {
        endStart: () => undefined,
        endClose: () => undefined,
        start: () =>
          abort.run(
            () =>
              new Promise((resolve, reject) => {
                run.endStart = (error) => (error === undefined ? resolve() : reject(error))
              }),
          ),
        close: (isDamaged) =>
          new Promise((resolve) => {
            this.events.push(isDamaged ? 'abort run' : 'drain run')
            run.endClose = resolve
          }),
      }
      return run
    },
    repairableDamageIn: (error) => (error instanceof Damaged ? error.message : undefined),
    onRepairFailed: () => this.events.push('repair failed'),
    onStopping: () => this.events.push('stopping'),
    close: async () => void this.events.push('close server'),
  })

  constructor() {
    this.lifecycle.start().then(
      () => this.events.push('started'),
      (error: Error) => this.events.push(`rejected: ${error.message}`),
    )
  }

  stop(): void {
    void this.lifecycle.stop().then(() => this.events.push('stopped'))
  }

  /** Like the `etcd` command, the owner stops the server when it learns of a fatal error. */
  fail(damage?: string, run = this.lifecycle.run): void {
    this.lifecycle.fail(run, new Error('fault'), damage, () => {
      this.events.push('fatal')
      void this.lifecycle.stop()
    })
  }

  async endStart(error?: Error): Promise<void> {
    this.lifecycle.run.endStart(error)
    await settle()
  }

  async endClose(): Promise<void> {
    await settle()
    this.lifecycle.run.endClose()
    await settle()
  }
}

async function serverIn(state: State): Promise<Server> {
  const server = new Server()
  if (state !== 'starting') await server.endStart()
  if (state === 'restarting' || state === 'repairing') server.fail('first')
  if (state === 'stopping' || state === 'stopped') server.stop()
  if (state === 'repairing' || state === 'stopped') await server.endClose()
  await settle()
  expect(server.lifecycle.state).toBe(state)
  server.events.length = 0
  return server
}

const CLOSE = ['stopping', 'drain run', 'close server']

describe.each(STATES)('in the state %s', (state) => {
  test('a stop ends the server, and begins no repair', async () => {
    const server = await serverIn(state)
    server.stop()
    await server.endClose()
    expect(server.events).toEqual(
      {
        starting: [...CLOSE, 'rejected: the server is shutting down', 'stopped'],
        serving: [...CLOSE, 'stopped'],
        restarting: ['stopping', 'close server', 'stopped'],
        repairing: [...CLOSE, 'stopped'],
        stopping: ['close server', 'stopped', 'stopped'],
        stopped: ['stopped'],
      }[state],
    )
    expect(server.lifecycle.state).toBe('stopped')
  })

  test('of two fatal failures, at most one is reported', async () => {
    const server = await serverIn(state)
    server.fail()
    server.fail()
    await server.endClose()
    expect(server.events).toEqual(
      {
        starting: ['fatal', ...CLOSE, 'rejected: fault'],
        serving: ['fatal', ...CLOSE],
        restarting: ['repair first'],
        repairing: ['fatal', ...CLOSE],
        stopping: ['close server', 'stopped'],
        stopped: [],
      }[state],
    )
  })

  test('damage that is found twice begins at most one repair', async () => {
    const server = await serverIn(state)
    server.fail('second')
    server.fail('third')
    await server.endClose()
    await server.endStart()
    expect(server.events).toEqual(
      {
        starting: ['abort run', 'repair second', 'started'],
        serving: ['abort run', 'repair second'],
        restarting: ['repair first'],
        repairing: ['abort run', 'repair second'],
        stopping: ['close server', 'stopped'],
        stopped: [],
      }[state],
    )
    expect(server.lifecycle.state).toBe(state.startsWith('stop') ? 'stopped' : 'serving')
  })
})

test('a stop right after damage was found does not drain the damaged run', async () => {
  const server = await serverIn('serving')
  server.fail('first')
  server.stop()
  expect(server.lifecycle.acceptsCalls).toBe(false)
  await server.endClose()
  expect(server.events).toEqual(['stopping', 'abort run', 'close server', 'stopped'])
})

test('a late failure of a replaced run is ignored', async () => {
  const server = await serverIn('restarting')
  const { run } = server.lifecycle
  await server.endClose()
  await server.endStart()
  server.fail(undefined, run)
  expect(server.lifecycle.state).toBe('serving')
})

test.each([
  ['starting', new Error('no'), [...CLOSE, 'rejected: no']],
  ['starting', new InvariantViolation('bug'), [...CLOSE, expect.stringContaining('bug')]],
  ['starting', new Damaged('row'), ['abort run', 'repair row']],
  ['repairing', new Error('no'), ['repair failed', ...CLOSE]],
  ['repairing', new Damaged('row'), ['abort run', 'repair row']],
] as const)('in the state %s, a start fails with %s', async (state, error, events) => {
  const server = await serverIn(state)
  await server.endStart(error)
  await server.endClose()
  expect(server.events).toEqual(events)
})
