/**
 * Drives Debian's Firefox and WebKit. Playwright supports only its own builds, so the few WebDriver
 * commands that the tests need go through Marionette and WebKit's driver.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { join } from 'node:path'
import { endingOf } from '../interop/support/member-process.js'
import { freePort } from '../interop/support/ports.js'
import { placeOf } from '../interop/support/requirements.js'
import { until, untilReady } from '../interop/support/until.js'

/** Each command by its name in Marionette, with its method and path in WebDriver. */
const COMMANDS = {
  Navigate: 'POST url',
  ExecuteScript: 'POST execute/sync',
  FindElement: 'POST element',
  ElementClick: 'POST element/ID/click',
  ElementSendKeys: 'POST element/ID/value',
  PerformActions: 'POST actions',
  SetWindowRect: 'POST window/rect',
  TakeScreenshot: 'GET screenshot',
} as const
type Parameters = Readonly<Record<string, unknown>>

export interface DrivenBrowser {
  /** Rejects with the browser's error message. The parameter `id` names an element. */
  send(command: keyof typeof COMMANDS, parameters?: Parameters): Promise<unknown>
}

/** The processes of one browser and their children, with their files in one directory. */
export class BrowserProcesses {
  readonly directory: string
  readonly #started: ChildProcess[] = []

  constructor(directory: string) {
    mkdirSync(directory, { recursive: true })
    this.directory = directory
  }

  start(program: string, words: readonly string[], variables = {}): ChildProcess {
    const env = { PATH: process.env.PATH, HOME: this.directory, LANG: 'C.UTF-8', ...variables }
    const child = spawn(program, words, {
      env,
      detached: true,
      stdio: ['ignore', 'pipe', 'ignore'],
    })
    child.stdout.resume()
    this.#started.unshift(child)
    return child
  }

  async stop(): Promise<void> {
    for (const child of this.#started.splice(0)) {
      if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) continue
      process.kill(-child.pid, 'SIGTERM')
      await endingOf(child)
    }
  }
}

const START_MS = 90_000

/** Headless Firefox. Name resolution is disabled, so it contacts no other host. */
export async function startFirefox(processes: BrowserProcesses): Promise<DrivenBrowser> {
  const port = await freePort()
  const preferences = {
    'marionette.port': port,
    'network.dns.disabled': true,
    'network.proxy.type': 0,
    'network.trr.mode': 5,
    'network.connectivity-service.enabled': false,
  }
  const lines = Object.entries(preferences).map(([name, is]) => `user_pref("${name}", ${is});\n`)
  writeFileSync(join(processes.directory, 'user.js'), lines.join(''))
  const words = ['--headless', '--marionette', '--no-remote', '--profile', processes.directory]
  processes.start(placeOf('firefox-esr'), words)
  const connected = async (): Promise<Socket> => {
    const socket = connect(port, '127.0.0.1')
    await once(socket, 'connect')
    return socket
  }
  const ask = marionette(await untilReady('Firefox listens', connected, START_MS))
  await ask('NewSession', {})
  return { send: (command, parameters = {}) => ask(command, parameters) }
}

/** Messages are `LENGTH:JSON`: `[0, id, command, parameters]`, and back `[1, id, error, result]`. */
function marionette(socket: Socket): (command: string, parameters: Parameters) => Promise<unknown> {
  type Answer = readonly [1, number, { message: string } | null, { value?: unknown } | null]
  const waiting = new Map<number, (answer: Answer) => void>()
  let received = Buffer.alloc(0)
  let lastId = 0
  socket.on('error', () => socket.destroy())
  socket.on('data', (part: Buffer) => {
    received = Buffer.concat([received, part])
    for (let colon = received.indexOf(':'); colon > 0; colon = received.indexOf(':')) {
      const end = colon + 1 + Number(received.toString('latin1', 0, colon))
      if (received.length < end) return
      const answer = JSON.parse(received.toString('utf8', colon + 1, end)) as Answer
      received = received.subarray(end)
      // The greeting is not a list, and nothing waits for it.
      waiting.get(answer[1])?.(answer)
      waiting.delete(answer[1])
    }
  })
  return async (command, parameters) => {
    const id = ++lastId
    const text = JSON.stringify([0, id, `WebDriver:${command}`, parameters])
    socket.write(`${Buffer.byteLength(text)}:${text}`)
    const [, , error, result] = await new Promise<Answer>((resolve) => waiting.set(id, resolve))
    if (error !== null) throw new Error(`${command}: ${error.message}`)
    return result?.value
  }
}

/** WebKit's MiniBrowser on a virtual display. */
export async function startWebKit(processes: BrowserProcesses): Promise<DrivenBrowser> {
  const screenWords = ['-displayfd', '1', '-nolisten', 'tcp', '-screen', '0', '1400x1000x24']
  let display = ''
  processes.start(placeOf('xvfb'), screenWords).stdout?.on('data', (part) => {
    display += part
  })
  await until('the screen is there', () => display.endsWith('\n'), START_MS)
  const port = await freePort()
  processes.start(placeOf('webkit2gtk-driver'), [`--port=${port}`, '--host=127.0.0.1'], {
    DISPLAY: `:${display.trim()}`,
    NO_AT_BRIDGE: '1',
  })
  const ask = async (method: string, path: string, parameters?: Parameters): Promise<unknown> => {
    const body = method === 'GET' ? null : JSON.stringify(parameters)
    const signal = AbortSignal.timeout(START_MS)
    const response = await fetch(`http://127.0.0.1:${port}/${path}`, { method, body, signal })
    const { value } = (await response.json()) as { value: unknown }
    if (!response.ok) throw new Error(`${path}: ${JSON.stringify(value)}`)
    return value
  }
  await untilReady('the driver listens', () => ask('GET', 'status'), START_MS)
  const { sessionId } = (await ask('POST', 'session', { capabilities: {} })) as {
    sessionId: string
  }
  return {
    send(command, parameters = {}) {
      const [method = '', path = ''] = COMMANDS[command].split(' ')
      const place = `session/${sessionId}/${path.replace('ID', String(parameters.id))}`
      return ask(method, place, parameters)
    },
  }
}
