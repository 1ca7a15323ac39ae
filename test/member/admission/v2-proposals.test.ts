// Goal: an entry of the v2 API is applied as what was proposed only if it is that very payload, and its
// texts survive their bytes. Method: an intake over a core that only keeps what it is given.
import { describe, expect, test } from 'vitest'
import { logIndex, memberId, requestId } from '../../../src/base/ids.js'
import {
  ProposalAdmission,
  type ProposalAdmissionOptions,
} from '../../../src/member/admission/proposal-admission.js'
import { PendingProposals } from '../../../src/member/raft/pending-proposals.js'
import { V2Request } from '../../../src/wire/v2-request.js'
import { optionsWith } from '../options-with.js'

const put = (Val: string): V2Request => V2Request.create({ Method: 'PUT', Path: '/1/a', Val })

function createIntake(): {
  admission: ProposalAdmission
  proposals: PendingProposals
  datas: Uint8Array[]
} {
  const proposals = new PendingProposals()
  const datas: Uint8Array[] = []
  let ids = 0n
  const options = optionsWith<ProposalAdmissionOptions>({
    settings: { electionTimeoutMs: 1000 },
    node: {
      basicStatus: () => ({ softState: { role: 'leader' } }),
      committed: logIndex(0),
      propose: (given: readonly Uint8Array[]) => {
        datas.push(...given)
        return 'ok'
      },
    },
    clock: { monotonicMs: () => 0, wallMs: () => 0 },
    requestIds: { next: () => requestId(++ids) },
    id: memberId(1n),
    leadership: { leaderId: memberId(1n) },
    proposals,
    loop: { appliedIndex: logIndex(0), noteInput: () => undefined, poke: () => undefined },
  })
  return { admission: new ProposalAdmission(options), proposals, datas }
}

describe('a v2 entry', () => {
  test('that was proposed here is known without decoding it', () => {
    const { admission, proposals, datas } = createIntake()
    admission.proposeV2(put('x'), () => undefined)
    admission.submit()
    const [data = new Uint8Array(0)] = datas
    expect(proposals.ofPayload(data)).toMatchObject({ id: 1n, v2: { Path: '/1/a', Val: 'x' } })
    expect(V2Request.decode(data)).toEqual({ ...put('x'), ID: 1n })
    proposals.settle(requestId(1n), { kind: 'failed', code: 'TIMEOUT' })
    expect(proposals.ofPayload(data)).toBeUndefined()
  })

  test('with the same id in other bytes is not, nor one of v3 or none', () => {
    const { admission, proposals, datas } = createIntake()
    admission.proposeV2(put('x'), () => undefined)
    admission.propose('put', new Uint8Array(3), () => undefined)
    admission.submit()
    expect(proposals.ofPayload(Uint8Array.from(datas[0] ?? []))).toBeUndefined()
    expect(proposals.ofPayload(datas[1] ?? new Uint8Array(0))?.v2).toBeUndefined()
    expect(proposals.ofPayload(new Uint8Array(0))).toBeUndefined()
  })

  test('whose text is not Unicode is decoded, so that all members have the same', () => {
    const { admission, proposals, datas } = createIntake()
    for (const value of ['\ud800', 'a\udc00b', '😀']) {
      admission.proposeV2(put(value), () => undefined)
    }
    admission.submit()
    expect(datas.map((data) => proposals.ofPayload(data)?.v2?.Val)).toEqual([
      undefined,
      undefined,
      '😀',
    ])
  })
})
