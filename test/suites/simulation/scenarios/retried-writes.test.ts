// Goal: a client that retries after DEADLINE_EXCEEDED, as Go's does, survives an outage, and no write of it is applied twice.
// Method: every member gets writes of new keys before, during and after outages that end around the request timeout.
import { expect, test } from 'vitest'
import { failureOfProposal } from '../../../../src/api/v3/failures.js'
import { evaluateRange } from '../../../../src/core/mvcc/range/range-request.js'
import { STATUS } from '../../../../src/net/grpc/status.js'
import { PutRequest, RangeRequest, RangeResponse } from '../../../../src/wire/rpc.js'
import { goMetadata } from '../../../api/v3/go-metadata.js'
import { withoutRealWorld } from '../guard.js'
import type { SimulatedNode } from '../node.js'
import { drawFirst } from '../options.js'
import { Scenario } from './scenario.js'

const GO_CALL = { metadata: (key: string) => goMetadata('3.7')[key] }

test.each([
  1, 2, 3, 4, 5, 6,
])('only writes that Raft never accepted are retried (seed %i)', (seed) =>
  withoutRealWorld(async () => {
    const scenario = new Scenario(seed, {
      member: { ...drawFirst(seed).member, electionTicks: 10 },
    })
    const { network, nodes } = scenario.cluster
    const retried = new Set<string>()
    const results = new Map<string, 'pending' | 'applied' | 'failed'>()
    const put = (node: SimulatedNode, key: string): void => {
      results.set(key, 'pending')
      node.member?.propose('put', PutRequest.encode({ key: Buffer.from(key) }), (outcome) => {
        if (
          outcome.kind === 'failed' &&
          failureOfProposal(GO_CALL, outcome).status === STATUS.DEADLINE_EXCEEDED
        ) {
          retried.add(key)
          put(node, key)
        } else results.set(key, outcome.kind)
      })
    }
    const writeFor = async (seconds: number): Promise<void> => {
      for (let step = 0; step < seconds * 4; step++) {
        for (const node of nodes) put(node, `k${results.size}`)
        await scenario.wait(250_000)
      }
    }
    for (const isOneWay of [true, false]) {
      const leader = await scenario.settled()
      const deaf = nodes.find((node) => node !== leader)
      // A follower that receives nothing still forwards writes, which are applied but time out.
      for (const from of nodes)
        for (const to of nodes.filter((node) => node !== from)) {
          if (!isOneWay) network.cut(from.place, to.place)
          else if (to === deaf) network.clog(from.place, to.place, (9 + seed) * 1_000_000)
        }
      await writeFor(9 + seed)
      network.healAll()
      await writeFor(2)
      await scenario.until('all responses', () => ![...results.values()].includes('pending'))
    }

    const store = (await scenario.settled()).member?.store
    const versionOf = (key: string): number => {
      const request = RangeRequest.create({ key: Buffer.from(key) })
      const found = store && evaluateRange(request, (query) => store.range(query))
      if (found === undefined || found.kind === 'failed') throw new Error(`cannot read ${key}`)
      return RangeResponse.decode(RangeResponse.encode(found.reply)).kvs[0]?.version ?? 0
    }
    const keys = [...results.keys()]
    expect(keys.filter((key) => versionOf(key) > 1)).toEqual([])
    expect(keys.some((key) => results.get(key) === 'failed' && versionOf(key) === 1)).toBe(true)
    expect(keys.some((key) => results.get(key) === 'applied' && retried.has(key))).toBe(true)
  }))
