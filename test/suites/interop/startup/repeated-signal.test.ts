// Goal: a second signal does not cut a graceful shutdown short, as with etcd. `npm start` and
// `timeout` forward a signal that the process group has already received. Method: a request with an
// incomplete body keeps a member in its shutdown, and is completed after the second signal.
import { once } from 'node:events'
import { request } from 'node:http'
import { expect, test } from 'vitest'
import { freePlace, loneMembers } from '../support/lone-members.js'
import { describeWith } from '../support/requirements.js'

describeWith(['daemon'], 'a graceful shutdown', () => {
  const { start } = loneMembers('repeated-signal')

  test.each([
    ['SIGINT', 'SIGINT'],
    ['SIGTERM', 'SIGTERM'],
    ['SIGTERM', 'SIGINT'],
  ] as const)('on %s ignores a later %s', async (first, second) => {
    const member = await start('ours', `${first}-${second}`, await freePlace())
    const headers = { expect: '100-continue' }
    const put = request(`${member.clientUrl}/v3/kv/put`, { method: 'POST', headers })
    const status = once(put, 'response').then(([response]) => response.resume().statusCode, String)
    await once(put, 'continue')

    member.signal(first)
    await expect.poll(() => member.log(), { interval: 10 }).toContain('closing etcd server')
    member.signal(second)
    put.end(JSON.stringify({ key: btoa('key') }))

    expect(await status).toBe(200)
    expect(await member.ended()).toMatchObject({ signal: first })
    expect(member.log()).toContain('closed etcd server')
    expect(member.log().match(/received signal/g)).toHaveLength(1)
  })
})
