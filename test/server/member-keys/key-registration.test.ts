// Goal: a member publishes its key again if the record has lost it, but not for new peer URLs, at
// which no peer has reached it. Method: ticks over a record that the test changes.
import { expect, test } from 'vitest'
import {
  KeyRegistration,
  type KeyRegistrationOptions,
} from '../../../src/server/member-keys/key-registration.js'

test.each([
  ['http://m1', ['a']],
  ['http://proxy', []],
])('a member at %s that has lost its record publishes %j', (url, expected) => {
  const gate = {
    local: { key: 'a' },
    own: { peerUrls: ['http://m1'] },
    recordedKey: 'a' as string | undefined,
    record: { current: { members: [] } },
  }
  const registration = new KeyRegistration({ gate } as unknown as KeyRegistrationOptions)
  const published: string[] = []
  registration.start((key) => new Promise(() => published.push(key)))
  registration.tick()
  Object.assign(gate, { own: { peerUrls: [url] }, recordedKey: undefined })
  registration.tick()
  registration.tick()
  expect(published).toEqual(expected)
})
