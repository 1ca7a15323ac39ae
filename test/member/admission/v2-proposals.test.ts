// Goal: a v2 entry skips decoding only if it is the very payload that was proposed here, and its
// strings survive encoding. Method: the admission with a Raft core that records its input.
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
  test('that was proposed here is recognized without decoding', () => {
    const { admission, proposals, datas } = createIntake()
    admission.proposeV2(put('x'), () => undefined)
    admission.submit()
    const [data = new Uint8Array(0)] = datas
    expect(proposals.ofPayload(data)).toMatchObject({ id: 1n, v2: { Path: '/1/a', Val: 'x' } })
    expect(V2Request.decode(data)).toEqual({ ...put('x'), ID: 1n })
    proposals.settle(requestId(1n), { kind: 'failed', code: 'TIMEOUT' })
    expect(proposals.ofPayload(data)).toBeUndefined()
  })

  test('is not recognized from a copy with the same id, or from a v3 or empty payload', () => {
    const { admission, proposals, datas } = createIntake()
    admission.proposeV2(put('x'), () => undefined)
    admission.propose('put', new Uint8Array(3), () => undefined)
    admission.submit()
    expect(proposals.ofPayload(Uint8Array.from(datas[0] ?? []))).toBeUndefined()
    expect(proposals.ofPayload(datas[1] ?? new Uint8Array(0))?.v2).toBeUndefined()
    expect(proposals.ofPayload(new Uint8Array(0))).toBeUndefined()
  })

  test('with a lone surrogate is decoded, so that all members get the same string', () => {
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
