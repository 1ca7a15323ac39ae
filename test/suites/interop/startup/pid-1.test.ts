// Goal: the programs exit on a signal as PID 1, which has no default signal actions. Method: run
// them in a PID namespace, with a silent server as their endpoint.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { ROOT } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const UNSHARE = ['--pid', '--kill-child', ...(process.getuid?.() === 0 ? [] : ['--map-root-user'])]

function startAsPid1(words: readonly string[]) {
  const child = spawn('unshare', [...UNSHARE, process.execPath, ...words], { cwd: ROOT })
  onTestFinished(() => void child.kill('SIGKILL'))
  return child
}

describeWith(['daemon', 'unshare'], 'as PID 1', () => {
  test.each([
    ['bin/etcd gateway start --listen-addr 127.0.0.1:0', 'SIGTERM', 0],
    ['bin/etcdctl watch key --dial-timeout 60s', 'SIGTERM', 143],
    ['bin/etcdctl watch key --dial-timeout 60s', 'SIGINT', 130],
  ])('%s exits on %s', async (command, signal, code) => {
    const server = createServer((socket) => socket.on('error', () => undefined).resume())
    onTestFinished(() => void server.close())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address() as AddressInfo
    const child = startAsPid1([...command.split(' '), `--endpoints=127.0.0.1:${port}`])
    await Promise.race([once(server, 'connection'), once(child.stderr, 'data')])
    const pid = Number(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8'))
    expect(pid).toBeGreaterThan(1)
    process.kill(pid, signal)
    await expect.poll(() => child.exitCode).toBe(code)
  })

  test.each([
    ['etcd', 0],
    ['etcdutl', 143],
  ])('%s exits on a SIGTERM that arrived while Node.js was starting', async (program, code) => {
    const preload = '--import=data:text/javascript,process.kill(process.pid)'
    const child = startAsPid1([preload, `bin/${program}`, '--unknown-flag'])
    await expect.poll(() => child.exitCode).toBe(code)
  })
})
