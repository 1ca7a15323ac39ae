// Goal: SIGHUP ends a member or a proxy unless nohup started it, as with etcd. Method: real processes
// get SIGHUP and then SIGTERM, and the signal that ended them is compared.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { temporaryDirectory } from '../support/cluster.js'
import { ROOT } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

const MEMBER =
  '--listen-peer-urls http://$2 --listen-client-urls http://$1 --advertise-client-urls http://$1'
const PROXY = 'start --listen-addr $1 --endpoints $2'

describeWith(['daemon'], 'SIGHUP', () => {
  test.each([
    ['ends a member', `"$0" ${MEMBER} >log`, 'SIGHUP'],
    ['spares a member under nohup', `nohup "$0" ${MEMBER}`, 'SIGTERM'],
    ['spares a gateway under nohup', `nohup "$0" gateway ${PROXY}`, 'SIGTERM'],
    ['spares a gRPC proxy under nohup', `nohup "$0" grpc-proxy ${PROXY}`, 'SIGTERM'],
    ["spares Node.js with nohup's input", `node "$0" gateway ${PROXY} 0>/dev/null`, 'SIGTERM'],
    ["spares Node.js with nohup's output", `node "$0" gateway ${PROXY} >nohup.out`, 'SIGTERM'],
  ])('%s', async (_title, command, signal) => {
    const cwd = temporaryDirectory('nohup')
    const port = await freePort()
    const words = [join(ROOT, 'bin/etcd'), `127.0.0.1:${port}`, `127.0.0.1:${await freePort()}`]
    const child = spawn('sh', ['-c', `exec ${command}`, ...words], { cwd, stdio: 'ignore' })
    const exit = once(child, 'exit')
    onTestFinished(async () => {
      child.kill('SIGKILL')
      await exit
      rmSync(cwd, { recursive: true })
    })
    await untilReady('the port is open', async () => {
      const socket = connect(port, '127.0.0.1')
      await once(socket, 'connect')
      return socket.destroy()
    })
    child.kill('SIGHUP')
    child.kill('SIGTERM')
    expect(await exit).toEqual([null, signal])
  })
})
