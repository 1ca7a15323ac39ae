// Goal: a reload keeps the login, only for the same cluster, and one tab can end it for the others.
// Method: tabs with their own session storage that share one local storage.
import { expect, test } from 'vitest'
import { SavedLogin } from '../../../console/member/saved-login.js'

const ROOT = { user: 'root', token: 'abc.1' }

const storageOf = (items: Map<string, string>) => () => ({
  getItem: (name: string) => items.get(name) ?? null,
  setItem: (name: string, value: string) => void items.set(name, value),
  removeItem: (name: string) => void items.delete(name),
})

function newBrowser() {
  const shared = new Map<string, string>()
  const open = (tab: Map<string, string>, path = '/one/'): SavedLogin =>
    new SavedLogin(
      { tab: storageOf(tab), browser: storageOf(shared) },
      new URL(path, 'http://127.0.0.1'),
    )
  return { shared, open }
}

test('the token outlives the page, but not the tab, until the user signs out', () => {
  const { shared, open } = newBrowser()
  const tab = new Map<string, string>()
  open(tab).save(ROOT)
  expect([...shared].join()).not.toContain(ROOT.token)
  expect(open(tab, '/two/').load()).toBeUndefined()
  const closedCopy = new Map(tab)
  const reloaded = open(tab)
  expect(reloaded.load()).toMatchObject(ROOT)
  reloaded.signOut('root')
  expect([...tab, ...shared]).toEqual([])
  open(tab).save({ user: 'root', token: 'abc.2' })
  expect(open(closedCopy).load()).toBeUndefined()
  expect(closedCopy.size).toBe(0)
})

test("an expiry reaches the tab's copies, and a sign-out all tabs of the user", () => {
  const { open } = newBrowser()
  const tab = new Map<string, string>()
  const [first, second, alice] = [open(tab), open(new Map()), open(new Map())]
  first.save(ROOT)
  second.save({ user: 'root', token: 'abc.2' })
  alice.save({ user: 'alice', token: 'abc.3' })
  const copy = open(new Map(tab))
  copy.load()
  const states = () => [copy, second, alice].map((login) => login.state())
  first.expire()
  expect(states()).toEqual(['expired', 'valid', 'valid'])
  first.signOut('root')
  expect(states()).toEqual(['signed-out', 'signed-out', 'valid'])
})

test('a login stays valid if the browser blocks storage', () => {
  const blocked = (): never => {
    throw new Error('blocked')
  }
  const login = new SavedLogin({ tab: blocked, browser: blocked }, new URL('http://127.0.0.1'))
  expect(login.load()).toBeUndefined()
  login.save(ROOT)
  expect(login.state()).toBe('valid')
})
