// Goal: the descriptors of client threads are deducted from those for client connections.
// Method: real threads under a small connection limit.
import { expect, test } from 'vitest'
import type { ServerConfig } from '../../../src/config/server-config.js'
import { createClientThreads } from '../../../src/server/client-port/thread-setup.js'
import { ConnectionLimit } from '../../../src/server/listeners/connection-limit.js'
import { MemoryLog } from '../../api/v2/memory-log.js'

test.each([
  { max: 100, wanted: 1, running: 1, connections: 90, warnings: 0 },
  { max: 50, wanted: 64, running: 2, connections: 30, warnings: 1 },
  { max: 1, wanted: 1, running: 0, connections: 1, warnings: 1 },
])('$wanted threads with $max descriptors', async ({ max, wanted, ...expected }) => {
  const log = new MemoryLog()
  const limit = new ConnectionLimit(max, log)
  const threads = await createClientThreads({ clientThreads: wanted } as ServerConfig, log, limit)
  const running = threads?.running.length ?? 0
  const warnings = log.lines.length
  await threads?.close()
  let connections = 0
  for (; !limit.isFull; connections++) limit.add()
  expect({ running, connections, warnings }).toEqual(expected)
})
