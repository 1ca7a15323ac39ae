// Goal: without --auto-repair, a member that meets a corrupt row exits with code 1 and one message, without a stack trace, and leaves no backup
// with that row. Method: one byte changes in a sealed segment, which a start does not read.
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { freePlace, loneMembers, serves } from '../interop/support/lone-members.js'

const VALUE = 'precious'.repeat(200)
const SMALL_SEGMENTS = { ETCD_TEST_SEGMENT_BYTES: '1000' }
const base64 = (text: string): string => Buffer.from(text).toString('base64')

describe('a corrupt row', () => {
  const members = loneMembers('corrupt-row')

  test('ends the process at a read, and at a backup', async () => {
    const place = await freePlace()
    const post = (path: string, body: object): Promise<Response> =>
      fetch(`${place.clientUrl}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
    const member = await members.start('ours', 'member', place)
    await member.stop()
    member.start(undefined, SMALL_SEGMENTS)
    await serves(place)
    // The health check reads the first key, which stays intact.
    for (const key of ['b', 'a']) {
      expect((await post('kv/put', { key: base64(key), value: base64(VALUE) })).ok).toBe(true)
    }
    await member.stop()
    const segment = join(member.dataDir, 'member/leveldb/segments/00000001.seg')
    const bytes = readFileSync(segment)
    bytes.write('P', bytes.indexOf(VALUE))
    writeFileSync(segment, bytes)

    async function expectExit(flags: readonly string[] | undefined, trigger: () => Promise<void>) {
      const before = member.log().length
      member.start(flags, { ...SMALL_SEGMENTS, ETCD_AUTO_REPAIR: 'false' })
      await trigger()
      expect(await member.ended()).toEqual({ code: 1, signal: null })
      const log = member.log().slice(before)
      expect(log).toContain(`${segment} at offset 16: the row of revision 2.0 has a wrong checksum`)
      expect(log).not.toMatch(/uncaught| {4}at /)
    }

    await expectExit(undefined, async () => {
      await serves(place)
      await expect(post('kv/range', { key: base64('b') })).rejects.toThrow()
    })
    const backups = join(members.directory, 'backups')
    await expectExit(['--backup-dir', backups, '--backup-interval', '1s'], async () => undefined)
    const names = existsSync(backups) ? readdirSync(backups, { recursive: true }) : []
    expect(names.filter((name) => String(name).endsWith('.db'))).toEqual([])
  })
})
