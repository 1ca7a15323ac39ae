// Goal: whom a key record admits and requires, and that the v2 tree keeps a key exactly as long as
// the membership does. Method: tables of records, and a membership that is read back from its tree.
import { expect, test } from 'vitest'
import { type ClusterId, memberId } from '../../../src/base/ids.js'
import { encodeMembers } from '../../../src/core/membership/cluster-member.js'
import {
  admitsPeer,
  encodeKeyRecord,
  type KeyRecord,
  keysAt,
  parseKeyRecord,
} from '../../../src/core/membership/key-record.js'
import { Membership } from '../../../src/core/membership/membership.js'
import { readMembershipTree } from '../../../src/core/membership/membership-tree.js'
import { V2Store } from '../../../src/core/v2store/store.js'

const LOCAL = { id: memberId(1n), key: 'a' }
/** One character for each member, from id 1 on: its key, or `-` for none. */
const recordOf = (keys: string, isAuthEnabled = true): KeyRecord => ({
  index: 7,
  isAuthEnabled,
  members: [...keys].map((key, at) => ({
    id: memberId(BigInt(at + 1)),
    peerUrls: [`http://m${at + 1}`],
    ...(key === '-' ? {} : { key }),
  })),
})

test.each([
  ['a member with its key', 'abc', 2n, 'b', true],
  ['a member without a key', 'abc', 2n, undefined, false],
  ['a member with the key of another', 'abc', 2n, 'c', false],
  ['the local member', 'abc', 1n, 'a', false],
  ['an unknown id', 'abc', 9n, 'x', false],
  ['no id, with the key of a member', 'abc', undefined, 'c', true],
  ['no id and no key', 'abc', undefined, undefined, false],
  ['a member that has no recorded key', 'ab-', 3n, undefined, true],
  ['no id while a member has no key', 'ab-', undefined, undefined, true],
  ['a member without its key while another has none', 'ab-', 2n, undefined, false],
  ['anyone while the local key is not recorded', '-bc', 2n, undefined, true],
  ['anyone while another key is recorded for the local member', 'xbc', 2n, undefined, true],
  ['anyone, at a single member', '-', 2n, undefined, false],
])('%s in %s', (_, keys, id, key, isAdmitted) => {
  const claim = { id: id === undefined ? id : memberId(id), key }
  expect(admitsPeer(recordOf(keys), LOCAL, claim)).toBe(isAdmitted)
  expect(admitsPeer(recordOf(keys, false), LOCAL, claim)).toBe(true)
})

test.each([
  ['abc', 'http://m2', ['b']],
  ['abc', 'http://moved', ['b', 'c']],
  ['ab-', 'http://m2', ['b']],
  ['ab-', 'http://m3', undefined],
  ['ab-', 'http://moved', undefined],
  ['-bc', 'http://m2', undefined],
])('in %s, the keys at %s are %j', (keys, url, expected) => {
  expect(keysAt(recordOf(keys), LOCAL, url)).toEqual(expected)
  expect(keysAt(recordOf(keys, false), LOCAL, url)).toBeUndefined()
})

test('a record is read back, and no prefix of it is', () => {
  const text = encodeKeyRecord(recordOf('a-c'))
  expect(parseKeyRecord(text)).toEqual(recordOf('a-c'))
  for (let end = 0; end < text.length; end++)
    expect(parseKeyRecord(text.slice(0, end))).toBeUndefined()
  for (const other of ['null', '{}', '{"index":1,"isAuthEnabled":true,"members":[null]}'])
    expect(parseKeyRecord(other)).toBeUndefined()
})

test('an update, a promotion or attributes without a key delete the key, also in the tree', () => {
  const { id } = LOCAL
  const sinks = { tree: new V2Store() }
  const membership = new Membership({ clusterId: 1n as ClusterId })
  const attributes = { name: 'm1', clientUrls: [] }
  const member = { id, peerUrls: ['http://m1'], isLearner: true, ...attributes }
  membership.apply({ kind: 'add', member }, sinks)
  const expectKey = (key: string | undefined): void => {
    expect(membership.member(id)?.key).toBe(key)
    expect(readMembershipTree(sinks.tree)).toMatchObject({ stored: { members: [{ id }] } })
    expect(readMembershipTree(sinks.tree)).toHaveProperty('stored.members', membership.members())
  }
  for (const remove of [
    () => membership.apply({ kind: 'promote', id }, sinks),
    () => membership.apply({ kind: 'update', id, peerUrls: member.peerUrls }, sinks),
    () => membership.setAttributes(id, attributes, sinks),
  ]) {
    membership.setAttributes(id, { ...attributes, key: 'secret-free' }, sinks)
    expectKey('secret-free')
    // This is also the form of the backend's rows.
    expect(encodeMembers(membership.members())).not.toContain('secret-free')
    remove()
    expectKey(undefined)
  }
})
