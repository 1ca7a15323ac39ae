// Goal: an entry that expires many v2 keys waits for several steps, and no other entry expires any. Method: a real v2 store.
import { expect, test } from 'vitest'
import { requestId } from '../../../src/base/ids.js'
import { V2Store } from '../../../src/core/v2store/store.js'
import { hasMoreToExpire } from '../../../src/member/apply/v2-expiry.js'
import { Entry } from '../../../src/wire/raftpb.js'
import { V2Request } from '../../../src/wire/v2-request.js'
import { wrapV2 } from '../../../src/wire/wrapped-v2.js'

const Time = 2n ** 60n
const ID = requestId(1n)
const clock = { wallMs: () => 0 }

test.each(['plain', 'wrapped'])('a %s SYNC is applied in steps', (form) => {
  const v2 = new V2Store()
  for (let at = 0; at < 2500; at++) {
    v2.set({ path: `/1/${at}`, nowMs: 0, value: '', isDirectory: false, expirationNs: Time })
  }
  const step = (Method: string): boolean => {
    const data = V2Request.encode({ ID, Method, Time })
    const entry = Entry.create({ data: form === 'plain' ? data : wrapV2(data, ID) })
    return hasMoreToExpire(v2, entry, clock)
  }
  expect([step('PUT'), v2.index]).toEqual([false, 2500])
  expect([step('SYNC'), step('SYNC'), step('SYNC'), v2.index]).toEqual([true, true, false, 5000])
})
