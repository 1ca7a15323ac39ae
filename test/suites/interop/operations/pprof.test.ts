// Goal: `go tool pprof` reads a member's profiles. Method: run it against a member under load.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster } from '../support/cluster.js'
import { onPath } from '../support/member-process.js'
import { describeWith } from '../support/requirements.js'

const run = promisify(execFile)
/** `go tool` compiles pprof on first use, so CI builds it along with the other Go programs. */
const PPROF: readonly [string, ...string[]] =
  onPath('pprof') === '' ? ['go', 'tool', 'pprof'] : ['pprof']

describeWith(['daemon', 'etcdctl', 'go'], 'profiles', () => {
  let cluster: Cluster
  let url = ''
  beforeAll(async () => {
    cluster = await Cluster.start({ name: 'pprof', kinds: ['ours'], flags: ['--enable-pprof'] })
    url = `${cluster.endpoints[0]}/debug/pprof`
  })
  afterAll(() => cluster.destroy())

  const top = async (path: string): Promise<string> => {
    const env = { ...process.env, PPROF_TMPDIR: cluster.directory }
    return (await run(PPROF[0], [...PPROF.slice(1), '-top', `${url}/${path}`], { env })).stdout
  }

  test('of the CPU are readable by go tool pprof', async () => {
    let isOver = false
    const work = async (): Promise<void> => {
      const body = JSON.stringify({ key: 'YQ==', value: 'YQ==' })
      const put = `${cluster.endpoints[0]}/v3/kv/put`
      while (!isOver) await (await fetch(put, { method: 'POST', body })).text()
    }
    const working = work()
    const text = await top('profile?seconds=2')
    isOver = true
    await working
    expect(text).toMatch(/Type: cpu/)
    expect(text).toMatch(/Duration: [12]\.?\d*s/)
    expect(text).toMatch(/flat {2}flat%.*\n +\d+/)
  })

  test('of the heap are readable by go tool pprof', async () => {
    const text = await top('heap')
    expect(text).toMatch(/Type: inuse_space/)
    expect(text).toMatch(/of \d.*[kM]B total/)
  })

  test('that V8 lacks get 404 with the reason', async () => {
    const response = await fetch(`${url}/goroutine`)
    expect([response.status, await response.text()]).toEqual([
      404,
      'goroutine: Node.js has no goroutines; see nodejs_active_resources in /metrics\n',
    ])
    expect(await (await fetch(`${url}/`)).text()).toContain('<a href="heap">')
    expect((await fetch(`${url}/cmdline`)).status).toBe(200)
  })
})
