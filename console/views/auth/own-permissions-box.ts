import { writeAddress } from '../../data/address.js'
import { rangeKind, rangeText } from '../../data/keys/key-range.js'
import { readOwnPermissions } from '../../member/auth-reader.js'
import type { MemberClient } from '../../member/member-client.js'
import { h, link, paragraph } from '../../page/elements.js'
import { emptyBox } from '../../page/view.js'

/** Shown when a read is denied: lists the ranges that the user may read. */
export async function ownPermissionsBox(calls: MemberClient): Promise<HTMLElement> {
  const permissions = calls.user === undefined ? [] : await readOwnPermissions(calls, calls.user)
  const readable = permissions.filter(({ type }) => type !== 'write')
  if (readable.length === 0)
    return emptyBox(paragraph('Your user has no permission to read these keys.'))
  const items = readable.map(({ key, end }) => {
    const isKey = rangeKind(key, end) === 'key'
    const href = writeAddress('keys', isKey ? { prefix: key, key } : { prefix: key })
    return h('li', {}, link(rangeText(key, end), href, { class: 'code' }))
  })
  return emptyBox(paragraph('Your user may read only:'), h('ul', {}, ...items))
}
