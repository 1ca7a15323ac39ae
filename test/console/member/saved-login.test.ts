// Goal: a reload keeps the token, never the password, and only for the same cluster. Method: clients that share a storage.
import { afterEach, expect, test, vi } from 'vitest'
import { MemberClient } from '../../../console/member/member-client.js'
import { loginStore } from '../../../console/member/saved-login.js'

afterEach(() => void vi.unstubAllGlobals())

function clientOf(storage: Parameters<typeof loginStore>[0], path = '/one/'): MemberClient {
  const base = new URL(path, 'http://127.0.0.1')
  const ignore = (): void => undefined
  const logins = loginStore(storage, base)
  return new MemberClient({
    base,
    logins,
    signIn: async () => false,
    onUser: ignore,
    onReachable: ignore,
  })
}

test('the token outlives the page until the user signs out', async () => {
  const items = new Map<string, string>()
  const storage = () => ({
    getItem: (name: string) => items.get(name) ?? null,
    setItem: (name: string, value: string) => void items.set(name, value),
    removeItem: (name: string) => void items.delete(name),
  })
  const fetch = vi.fn(async (_url: URL, _init: RequestInit) => new Response('{"token":"abc.1"}'))
  vi.stubGlobal('fetch', fetch)
  await clientOf(storage).authenticate('root', 'secret')
  expect([...items].join()).not.toContain('secret')
  expect(clientOf(storage, '/two/').user).toBeUndefined()
  const reloaded = clientOf(storage)
  await reloaded.call('kv/range')
  expect(fetch.mock.lastCall?.[1].headers).toEqual({ 'Etcd-Authorization': 'abc.1' })
  reloaded.signOut()
  expect(items.size).toBe(0)
})

test('signing in works if the browser blocks storage', async () => {
  vi.stubGlobal('fetch', async () => new Response('{"token":"abc.1"}'))
  const client = clientOf(() => {
    throw new Error('blocked')
  })
  await client.authenticate('root', 'secret')
  expect(client.user).toBe('root')
})
