/**
 * The least that a server could do for a request: echo a byte, after a synchronous write if the byte
 * is `w`. Its latency shows how fast the machine is at the moment. Started with `fork`.
 */
import { fdatasyncSync, openSync, writeSync } from 'node:fs'
import { createServer } from 'node:net'

const file = openSync(process.argv[2], 'w')
const block = Buffer.alloc(2000)
const server = createServer({ noDelay: true }, (socket) => {
  socket.on('error', () => undefined)
  socket.on('data', (bytes) => {
    if (bytes.includes('w')) {
      writeSync(file, block, 0, block.length, 0)
      fdatasyncSync(file)
    }
    socket.write(bytes)
  })
})
server.listen(0, '127.0.0.1', () => process.send(server.address().port))
process.on('disconnect', () => process.exit())
