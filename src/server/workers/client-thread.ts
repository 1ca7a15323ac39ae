/** The entry point of a worker thread that serves client connections. */

import { parentPort, workerData } from 'node:worker_threads'
import { invariant } from '../../base/invariant.js'
import { receiveSockets } from '../../runtime/socket-transfer.js'
import { enableKeepAlive } from '../../runtime/tcp-keep-alive.js'
import { FrameLink } from './frame-link.js'
import { RingReader, RingWriter } from './ring-buffer.js'
import { watchThreadMemory } from './thread-memory.js'
import {
  type FromThread,
  portWakeup,
  type ThreadChannels,
  type ToThread,
} from './thread-messages.js'
import { ThreadServer } from './thread-server.js'

const port = parentPort
invariant(port !== null, 'a client thread has a parent')
const channels = workerData as ThreadChannels
const report = (message: FromThread): void => port.postMessage(message)

let server: ThreadServer | undefined
const link = new FrameLink({
  incoming: new RingReader(channels.toWorker),
  outgoing: new RingWriter(channels.toMain),
  wakeup: portWakeup(channels.wakeupPort),
  onFrame: (header, bytes, start, end) => server?.onFrame(header, bytes, start, end),
})

/** Without this failure, connections would wait forever for a thread that cannot receive them. */
function onLineClosed(): never {
  throw new Error('the local socket that delivers connections closed; check the open-file limit')
}

port.on('message', ({ settings }: ToThread) => {
  server = new ThreadServer(link, settings, report)
  watchThreadMemory(channels.memoryLimitBytes, server.budget)
  server.guardSocketBuffers(channels.memoryLimitBytes)
  receiveSockets(channels.sockets, (id, socket) => {
    if (socket !== undefined) enableKeepAlive(socket)
    server?.onSocket(id, socket)
  }).once('close', onLineClosed)
  link.start()
  report({ kind: 'serving' })
})
