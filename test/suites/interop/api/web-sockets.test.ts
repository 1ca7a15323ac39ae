// Goal: browsers reach the v3 API over WebSockets as with etcd 3.7. Method: compare what the client
// gets in the same sessions with etcd 3.7 and with our member; then test behaviour that only ours
// has.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { OPCODE, WebSocketClient } from '../support/clients/web-socket.js'
import { Cluster } from '../support/cluster.js'
import { describeWith } from '../support/requirements.js'
import { until } from '../support/until.js'

const WATCH_A = '{"create_request":{"key":"YQ=="}}'

/** Removes cluster-specific values, and the field that we add for etcd 3.5 clients. */
const shown = (texts: readonly string[]): readonly string[] =>
  texts.map((text) =>
    text
      .replace(/"(cluster_id|member_id|raft_term)":"\d+"/g, '"$1":""')
      .replace(/,"error":"[^"]*"/, '')
      .replace(/, "message"/, ',"message"'),
  )

interface Session {
  readonly path: string
  readonly headers?: Readonly<Record<string, string>>
  /** Resolves when the client has received what it expects. */
  readonly run: (client: WebSocketClient, of: Cluster) => Promise<unknown>
}

const sessions: Readonly<Record<string, Session>> = {
  'a watch': {
    path: '/v3/watch',
    run: async (client, of) => {
      client.send(WATCH_A)
      await until('created', () => client.texts.length === 1)
      await of.ctl(['put', 'a', '1'])
      await until('an event', () => client.texts.length === 2)
      client.send('{"create_request":{"key":"Yg=="}}')
      await until('another watch', () => client.texts.length === 3)
    },
  },
  'the older path, and a request in pieces': {
    path: '/v3beta/watch',
    run: async (client) => {
      client.frame(OPCODE.text, Buffer.from(WATCH_A.slice(0, 9)), { isFinal: false })
      client.frame(OPCODE.ping, Buffer.from('between'))
      client.frame(OPCODE.continuation, Buffer.from(WATCH_A.slice(9)))
      await until('created', () => client.texts.length === 1)
      await until('an answer to the ping', () => client.pongs.length === 1)
    },
  },
  'a token as a protocol': {
    path: '/v3/lease/keepalive',
    headers: { 'Sec-WebSocket-Protocol': 'Bearer, abc' },
    run: async (client) => {
      client.send('{"ID":"5"}')
      await until('an answer', () => client.texts.length === 1)
    },
  },
  'a protocol that neither knows': {
    path: '/v3/lease/keepalive',
    headers: { 'Sec-WebSocket-Protocol': 'chat' },
    run: async (client) => {
      client.send('{"ID":"5"}')
      await until('an answer', () => client.texts.length === 1)
    },
  },
  'a path that is none': {
    path: '/v3/nothing',
    run: (client) => until('the end', () => client.isEnded),
  },
  'a client that does not mask': {
    path: '/v3/watch',
    run: async (client) => {
      client.frame(OPCODE.text, Buffer.from('{}'), { isMasked: false })
      await until('the end', () => client.isEnded)
    },
  },
  'a client that closes': {
    path: '/v3/watch',
    run: async (client) => {
      client.frame(OPCODE.close, Buffer.from([3, 232]))
      await until('the end', () => client.isEnded)
    },
  },
}

describeWith(['daemon', 'etcd-3.7', 'etcdctl'], 'WebSockets', () => {
  let [ours, theirs]: (Cluster | undefined)[] = []
  beforeAll(async () => {
    ours = await Cluster.start({ name: 'ws-ours', kinds: ['ours'] })
    theirs = await Cluster.start({ name: 'ws-etcd', kinds: ['etcd-3.7'] })
  })
  afterAll(async () => {
    await ours?.destroy()
    await theirs?.destroy()
  })
  const urlOf = (of: Cluster | undefined): string => of?.endpoints[0] ?? ''

  async function outcome(of: Cluster | undefined, session: Session): Promise<object> {
    if (of === undefined) throw new Error('no cluster')
    const client = await WebSocketClient.open(`${urlOf(of)}${session.path}`, session.headers)
    await session.run(client, of)
    client.close()
    const { texts, pongs, closedWith, headers } = client
    return { texts: shown(texts), pongs, closedWith, headers: Object.keys(headers).sort() }
  }

  test.each(Object.entries(sessions))('%s', async (_what, session) => {
    expect(await outcome(ours, session)).toEqual(await outcome(theirs, session))
  })

  test.each([
    ['/health', {}],
    ['/v3/watch', { 'Sec-WebSocket-Version': '8' }],
  ])('the upgrade is rejected as by etcd: %s %j', async (path, headers) => {
    const refusal = (of: Cluster | undefined): Promise<string> =>
      WebSocketClient.open(`${urlOf(of)}${path}`, headers).then(String, String)
    expect(await refusal(ours)).toBe(await refusal(theirs))
  })

  describe("behaviour beyond etcd's", () => {
    test('a unary method responds without waiting for the end of the input', async () => {
      const client = await WebSocketClient.open(`${urlOf(ours)}/v3/kv/put`)
      client.send('{"key":"Yg==","value":"YQ=="}')
      await until('the end', () => client.isEnded)
      expect(client.texts).toEqual([expect.stringContaining('"revision":')])
    })

    test('a request with invalid JSON ends the stream with the reason', async () => {
      const client = await WebSocketClient.open(`${urlOf(ours)}/v3/watch`)
      client.send('{"create_request":{"key":"YQ=="}')
      client.send('x')
      await until('the end', () => client.isEnded)
      expect(client.texts.at(-1)).toContain("invalid character 'x' after object key:value pair")
    })

    test('a snapshot arrives in several messages', async () => {
      const client = await WebSocketClient.open(`${urlOf(ours)}/v3/maintenance/snapshot`)
      client.send('{}')
      await until('the end', () => client.isEnded)
      expect(client.texts.length).toBeGreaterThan(1)
      for (const text of client.texts) expect(text).toMatch(/^\{"result":\{.*\}\}$/)
    })
  })

  test('an oversized message closes the connection with status 1009', async () => {
    const client = await WebSocketClient.open(`${urlOf(ours)}/v3/watch`)
    client.frame(OPCODE.text, Buffer.alloc(10_000_000, ' '))
    await until('the end', () => client.isEnded)
    expect(client.closedWith).toBe(1009)
  })

  test('an upgrade offer for another protocol is ignored', async () => {
    const { request } = await import('node:http')
    const headers = {
      Connection: 'Upgrade, HTTP2-Settings',
      Upgrade: 'h2c',
      'HTTP2-Settings': 'AA',
    }
    const text = await new Promise<string>((resolve, reject) => {
      const asked = request(`${urlOf(ours)}/v3/kv/put`, { method: 'POST', headers }, (response) => {
        response.on('data', (chunk) => resolve(`${response.statusCode} ${chunk}`))
      })
      asked.on('error', reject)
      asked.end('{"key":"Yg==","value":"YQ=="}')
    })
    expect(text).toMatch(/^200 .*"revision":/)
  })
})
