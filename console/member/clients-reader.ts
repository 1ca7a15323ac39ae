/** Reads one member's busiest clients. The member that serves the console forwards the request. */

import { BUSIEST_CLIENTS_LIMIT, type MemberClients } from '../../src/diagnosis/client-groups.js'
import type { Client } from '../../src/wire/overviewpb.js'
import type { MemberClient } from './member-client.js'
import type { Unreported } from './overview-reader.js'

/** The gateway omits empty fields, and sends 64-bit numbers as strings. */
interface GatewayClient {
  readonly host?: string
  readonly user?: string
  readonly library?: string
  readonly certificate?: Readonly<{ subject?: string; issuer?: string; not_after_ms?: string }>
  readonly address?: string
  readonly connections?: number
  readonly age_ms?: string
  readonly gone_ms?: string
  readonly calls?: string
  readonly writes?: string
  readonly read_bytes?: string
  readonly written_bytes?: string
  readonly watches?: number
  readonly keep_alive_streams?: number
}

interface ClientsResponse {
  readonly outcome?: Unreported
  readonly clients?: readonly GatewayClient[]
  readonly window_ms?: string
}

const clientOf = ({ certificate, ...client }: GatewayClient): Client => ({
  host: client.host ?? '',
  user: client.user ?? '',
  library: client.library ?? '',
  certificate: certificate && {
    subject: certificate.subject ?? '',
    issuer: certificate.issuer ?? '',
    notAfterMs: Number(certificate.not_after_ms ?? 0),
    serial: '',
    issuerKeys: [],
  },
  address: client.address ?? '',
  connections: client.connections ?? 0,
  ageMs: Number(client.age_ms ?? 0),
  goneMs: Number(client.gone_ms ?? 0),
  calls: Number(client.calls ?? 0),
  writes: Number(client.writes ?? 0),
  readBytes: Number(client.read_bytes ?? 0),
  writtenBytes: Number(client.written_bytes ?? 0),
  watches: client.watches ?? 0,
  keepAliveStreams: client.keep_alive_streams ?? 0,
})

/** A member's busiest clients, or the reason why they are unavailable. */
export async function readClients(
  calls: Pick<MemberClient, 'call'>,
  { id, name }: Readonly<{ id: string; name: string }>,
  signal: AbortSignal,
): Promise<Unreported | MemberClients> {
  const request = { member_id: id, limit: BUSIEST_CLIENTS_LIMIT }
  const response = await calls.call<ClientsResponse>('overview/clients', request, signal)
  const { outcome, clients = [], window_ms = 0 } = response
  return outcome ?? { name, clients: clients.map(clientOf), windowMs: Number(window_ms) }
}
