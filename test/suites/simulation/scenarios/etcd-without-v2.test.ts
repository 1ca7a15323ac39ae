// Goal: a member that returns as etcd 3.7 receives no v2 request and no v2 key, and the cluster keeps working. Method: the
// production peer transport on virtual sockets; the member omits the headers by which this program differs from etcd.
import { afterEach, expect, test, vi } from 'vitest'
import { idToHex, NO_MEMBER } from '../../../../src/base/ids.js'
import { PeerInbox } from '../../../../src/member/raft/peer-inbox.js'
import { PeerStatus } from '../../../../src/net/peer/context/peer-status.js'
import { PeerTransport } from '../../../../src/net/peer/peer-transport.js'
import { isPlainV2 } from '../../../../src/wire/raft-envelope.js'
import { PutRequest } from '../../../../src/wire/rpc.js'
import { V2Request } from '../../../../src/wire/v2-request.js'
import { withoutRealWorld } from '../guard.js'
import type { SimulatedNode } from '../node.js'
import { drawFirst } from '../options.js'
import { SocketNetwork } from '../transport/socket-network.js'
import { NO_SOCKET_FAULTS } from '../transport/transport-options.js'
import { Scenario } from './scenario.js'

const SEEDS = [1, 2, 3]
const PATH = '/1/key'
const PUT = PutRequest.encode({ key: Uint8Array.of(1) })

interface Setup {
  readonly scenario: Scenario
  readonly leader: SimulatedNode
  readonly other: SimulatedNode
  /** Stopped. From its next start on, it looks like etcd 3.7. */
  readonly etcd: SimulatedNode
}

/** Returns the v2 requests on which etcd would have panicked, as they arrive. */
function disguiseAsEtcd({ memberId = NO_MEMBER }: SimulatedNode): readonly string[] {
  const { handlePeerRequest } = PeerTransport.prototype
  vi.spyOn(PeerTransport.prototype, 'handlePeerRequest').mockImplementation(function (
    this: PeerTransport,
    request,
    response,
  ) {
    const { headers } = request
    if (headers['x-server-from'] === idToHex(memberId)) delete headers['x-server-program']
    if (headers['x-raft-to'] === idToHex(memberId)) {
      const setHeader = response.setHeader.bind(response)
      response.setHeader = (name, value) =>
        name === 'X-Server-Program' ? response : setHeader(name, value)
    }
    return handlePeerRequest.call(this, request, response)
  })
  const fatal: string[] = []
  const { deliver } = PeerInbox.prototype
  vi.spyOn(PeerInbox.prototype, 'deliver').mockImplementation(function (this: PeerInbox, message) {
    for (const { data } of message.to === memberId ? message.entries : []) {
      if (!isPlainV2(data)) continue
      const { Method, Path } = V2Request.decode(data)
      if (!Path.startsWith('/0/')) fatal.push(`${Method} ${Path}`)
    }
    deliver.call(this, message)
  })
  return fatal
}

function withCluster(
  seed: number,
  catchUpEntries: number,
  play: (setup: Setup) => Promise<void>,
): Promise<void> {
  return withoutRealWorld(async () => {
    const { member, network } = drawFirst(seed)
    const scenario = new Scenario(seed, {
      member: { ...member, electionTicks: 10, catchUpEntries, cutSlackEntries: 1 },
      network: { ...network, delayMeanUs: 1000 },
      disk: { latencyMeanUs: 1000, stallPerMille: 0 },
      transport: { sizes: {}, timings: {}, faults: NO_SOCKET_FAULTS },
    })
    const { nodes, sockets } = scenario.cluster
    try {
      await scenario.wait(4_000_000)
      const leader = await scenario.settled()
      const [other, etcd] = nodes.filter((node) => node !== leader)
      if (other === undefined || etcd === undefined) throw new Error('a follower is missing')
      etcd.kill('crash')
      const fatal = disguiseAsEtcd(etcd)
      await play({ scenario, leader, other, etcd })
      expect(fatal).toEqual([])
    } finally {
      sockets?.close()
    }
  })
}

function set({ member }: SimulatedNode, Expiration = 0n): void {
  const request = V2Request.create({ Method: 'PUT', Path: PATH, Val: 'v', Expiration })
  member?.proposeV2(request, () => undefined)
}

const hasKey = ({ member }: SimulatedNode): boolean => member?.state.v2.has(PATH) === true

afterEach(() => vi.restoreAllMocks())

test.each(SEEDS)('writes and expiries are safe after all members restart (seed %i)', (seed) =>
  withCluster(seed, 1000, async ({ scenario, leader, other, etcd }) => {
    set(leader)
    await scenario.until('the write', () => hasKey(other))
    for (const node of [leader, other]) node.kill('crash')
    for (const node of [leader, other]) node.boot({ kind: 'restart' })
    await scenario.until('a leader', () => hasKey(other) && scenario.cluster.leader !== undefined)
    const next = scenario.cluster.leader ?? leader
    set(next, BigInt(Math.round(next.clock.wallMs()) + 10_000) * 1_000_000n)
    await scenario.wait(1_000_000)
    etcd.boot({ kind: 'restart' })
    await scenario.until('the expiry', () => !hasKey(other))
    await scenario.settled()
    expect(other.member?.hasEtcdWithoutV2).toBe(true)
  }))

test.each(SEEDS)('a write that needs etcd for its quorum blocks nothing (seed %i)', (seed) =>
  withCluster(seed, 1000, async ({ scenario, leader, other, etcd }) => {
    other.kill('crash')
    set(leader)
    await scenario.wait(100_000)
    etcd.boot({ kind: 'restart' })
    await scenario.until('the write', () => hasKey(leader))
    expect((await scenario.propose(leader, 'put', PUT)).kind).toBe('applied')

    // Only etcd has the write now, so it leads, and passes the write on.
    leader.kill('crash')
    other.boot({ kind: 'restart' })
    await scenario.until('the write is replicated', () => hasKey(other))
    expect(scenario.cluster.leader).toBe(etcd)
    leader.boot({ kind: 'restart' })
    await scenario.settled()
  }))

test('members replicate v2 writes while no stream can be opened', () =>
  withCluster(1, 1000, async ({ scenario, leader, other }) => {
    const { connect } = SocketNetwork.prototype
    vi.spyOn(SocketNetwork.prototype, 'connect').mockImplementation(function (
      this: SocketNetwork,
      owner,
      url,
    ) {
      const socket = connect.call(this, owner, url)
      this.world.queue.after(1, () => socket.isStreamRequest && socket.destroy())
      return socket
    })
    const opened = vi.spyOn(PeerStatus.prototype, 'onStreamOpened')
    other.kill('power-loss')
    other.boot({ kind: 'restart' })
    await scenario.wait(20_000_000)
    expect(opened.mock.calls).toEqual([])
    set(scenario.cluster.leader ?? leader)
    await scenario.until('the write', () => hasKey(leader) && hasKey(other))
  }))

test.each(SEEDS)('a snapshot for etcd has the members, but no v2 keys (seed %i)', (seed) =>
  withCluster(seed, 2, async ({ scenario, leader, other, etcd }) => {
    set(leader)
    for (let count = 0; count < 20; count++) await scenario.propose(leader, 'put', PUT)
    etcd.boot({ kind: 'restart' })
    await scenario.settled()
    expect([leader, other, etcd].map(hasKey)).toEqual([true, true, false])
    expect(etcd.member?.state.v2.has(`/0/members/${idToHex(other.memberId ?? NO_MEMBER)}`)).toBe(
      true,
    )
  }))
