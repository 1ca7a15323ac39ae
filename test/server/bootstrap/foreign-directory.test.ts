// Goal: a member that starts on another member's directory warns once, with the cause. Method: a
// membership of two, and the flags of either.
import { expect, test } from 'vitest'
import type { MemberId } from '../../../src/base/ids.js'
import { parseServerUrls, type ServerUrl } from '../../../src/config/urls/server-url.js'
import { warnOfForeignDirectory } from '../../../src/server/bootstrap/foreign-directory.js'

const members = [
  { id: 1n as MemberId, name: 'm1', peerUrls: ['http://127.0.0.1:1'] },
  { id: 2n as MemberId, name: 'm2', peerUrls: ['http://127.0.0.1:2'] },
]

function urlsOf(url: string): readonly ServerUrl[] {
  const parsed = parseServerUrls([url])
  if (!('value' in parsed)) throw new Error(url)
  return parsed.value
}

function warned(name: string, url: string): readonly unknown[] {
  const lines: unknown[] = []
  const membership = {
    members: () => members,
    member: (id: MemberId) => members.find((member) => member.id === id),
  }
  warnOfForeignDirectory(
    { id: 1n as MemberId, membership } as unknown as Parameters<typeof warnOfForeignDirectory>[0],
    { name, dataDir: 'm1.etcd', initialAdvertisePeerUrls: urlsOf(url) },
    { warn: (_message: string, fields?: object) => lines.push(fields) },
  )
  return lines
}

test('the flags of another member cause a warning', () => {
  expect(warned('m2', 'http://127.0.0.1:2')).toEqual([
    {
      'data-dir': 'm1.etcd',
      'member-of-directory': 'm1 (1)',
      'member-of-flags': 'm2 (2)',
    },
  ])
})

test.each([
  ['m1', 'http://127.0.0.1:1'],
  ['renamed', 'http://127.0.0.1:2'],
  ['m2', 'http://127.0.0.1:9'],
])('%s at %s causes no warning, because those may be outdated flags', (name, url) => {
  expect(warned(name, url)).toEqual([])
})
