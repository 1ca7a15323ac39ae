import { createServer, type Server } from 'node:net'

/**
 * Ports are below the ephemeral range (from 32768), so that no outgoing connection takes the port
 * of a stopped member. The first port depends on the process, so that concurrent runs rarely
 * collide.
 */
const FIRST_PORT = 20_000
const PORT_COUNT = 12_000
let next = (process.pid * 61) % PORT_COUNT

/** The reservations of this process, held until it exits. */
const reservations: Server[] = []

/**
 * The name that reserves a port, in Linux's abstract socket namespace. It is released when its
 * process exits, and applies to all processes in the network namespace. Other platforms do not
 * reserve ports.
 */
export const reservationOf = (port: number): string => `\0etcd-test-port-${port}`

/** Resolves with the server when it could listen there, else with undefined. */
function listen(
  where: { port: number; host: string } | { path: string },
): Promise<Server | undefined> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', () => resolve(undefined))
    server.listen({ ...where, exclusive: true }, () => resolve(server))
  })
}

async function isFree(port: number): Promise<boolean> {
  const server = await listen({ port, host: '127.0.0.1' })
  if (server === undefined) return false
  await new Promise((resolve) => server.close(resolve))
  return true
}

/**
 * The port of a stopped member looks free. If another test took it, that test's clients could reach
 * the restarted member and write into its store.
 */
async function maybeReserve(port: number): Promise<boolean> {
  if (process.platform !== 'linux') return true
  const reservation = await listen({ path: reservationOf(port) })
  if (reservation === undefined) return false
  reservation.unref()
  reservations.push(reservation)
  return true
}

/**
 * A free loopback port that neither this process nor another running test process has allocated
 * recently.
 */
export async function freePort(): Promise<number> {
  for (let tried = 0; tried < PORT_COUNT; tried += 1) {
    const port = FIRST_PORT + next
    next = (next + 1) % PORT_COUNT
    if ((await isFree(port)) && (await maybeReserve(port))) return port
  }
  throw new Error(`no free port from ${FIRST_PORT} to ${FIRST_PORT + PORT_COUNT}`)
}
