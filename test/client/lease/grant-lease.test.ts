// Goal: a grant whose response is lost leaves exactly one lease. Method: a member behind a relay that drops the response.
import { expect, onTestFinished, test } from 'vitest'
import { METHODS } from '../../../src/client/methods.js'
import { connect } from '../../../src/client/simple-client.js'
import { LeaseGrantRequest } from '../../../src/wire/rpc.js'
import { relayLosingResponse } from '../lost-response.js'
import { CALL_TIMEOUT_MS, startMember } from '../test-member.js'

test('a retried grant finds the lease of its first attempt', async () => {
  const member = await startMember()
  const direct = connect({ endpoints: [member.url], timeoutMs: CALL_TIMEOUT_MS })
  const leases = async () => (await direct.rpc.call(METHODS.leaseLeases, {})).leases
  const marker = LeaseGrantRequest.encode({ TTL: 987_654 })
  const url = await relayLosingResponse(member.url, marker, async () => (await leases()).length > 0)
  const client = connect({ endpoints: [url] })
  onTestFinished(async () => {
    await Promise.all([client.close(), direct.close()])
    await member.stop()
  })
  const lease = await client.lease(987_654)
  expect((await leases()).map(({ ID }) => ID)).toEqual([lease.id])
  expect(lease.lost.aborted).toBe(false)
})
