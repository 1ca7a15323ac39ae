import { type Issued, issue, type Wish } from '../../../../platform/tls/issuer.js'
import type { Shown } from '../clients/port-probe.js'

const USAGE = {
  any: '2.5.29.37.0',
  server: '1.3.6.1.5.5.7.3.1',
  client: '1.3.6.1.5.5.7.3.2',
  code: '1.3.6.1.5.5.7.3.3',
} as const
const KEY_USAGE = { digitalSignature: 1, keyEncipherment: 4, keyAgreement: 16 } as const
const LOCAL = { type: 'ip', value: '127.0.0.1' } as const
const dns = (value: string) => ({ type: 'dns', value }) as const
const ip = (value: string) => ({ type: 'ip', value }) as const

/** Client certificates from the trusted CA and from others. */
export interface Visitors {
  readonly root: Issued
  readonly intermediate: Issued
  readonly server: Shown
  /** Serial number of the one called `revoked`. */
  readonly revokedSerial: string
  /** By name; `none` presents no certificate. */
  readonly shown: ReadonlyMap<string, Shown | undefined>
}

export async function inviteVisitors(): Promise<Visitors> {
  const root = await issue('root authority', { authority: true })
  const intermediate = await issue('intermediate authority', { authority: true }, root)
  const other = await issue('other authority', { authority: true })
  const narrow = await issue('narrow authority', { authority: 0 }, root)
  const below = await issue('below it', { authority: true }, narrow)
  const bound = await issue('bound authority', { authority: true, domain: 'example.com' }, root)
  const forServers = await issue('for servers', { authority: true, usages: [USAGE.server] }, root)
  const ended = await issue('ended authority', { authority: true, days: [-3, -2] }, root)
  const shown = new Map<string, Shown | undefined>([['none', undefined]])
  const add = async (name: string, wish: Wish, ...chain: readonly Issued[]): Promise<Issued> => {
    const made = await issue(name, wish, chain[0])
    const along = chain.filter((one) => one !== root).map(({ cert }) => cert)
    shown.set(name, { cert: made.cert + along.join(''), key: made.key })
    return made
  }
  const names = [LOCAL, dns('good.test')]
  await add('good', { names }, root)
  await add('good under an intermediate', { names, commonName: 'good' }, intermediate, root)
  await add('root', { names }, root)
  await add('alice', { names }, root)
  await add('no common name', { names, commonName: '' }, root)
  await add('no names', { names: [] }, root)
  await add('for clients', { usages: [USAGE.client] }, root)
  await add('for servers', { usages: [USAGE.server] }, root)
  await add('for code', { usages: [USAGE.code] }, root)
  await add('for any use', { usages: [USAGE.any] }, root)
  await add('for any use, under an intermediate', { usages: [USAGE.any] }, intermediate, root)
  await add('for encipherment', { keyUsage: KEY_USAGE.keyEncipherment }, root)
  await add('for signatures', { keyUsage: KEY_USAGE.digitalSignature }, root)
  await add('for agreement', { keyUsage: KEY_USAGE.keyAgreement }, root)
  await add('expired', { days: [-3, -2] }, root)
  await add('not yet valid', { days: [2, 3] }, root)
  await add('under an expired authority', {}, ended, root)
  await add('under an authority for servers', {}, forServers, root)
  await add('of another authority', {}, other)
  await add('signed by itself', {})
  await add('too far below', {}, below, narrow, root)
  await add('out of bounds', { names: [LOCAL, dns('localhost')] }, bound, root)
  await add('strange extension', { strange: true }, root)
  await add('for another address', { names: [ip('10.0.0.1')] }, root)
  await add('for localhost', { names: [dns('localhost')] }, root)
  await add(
    'for another address and localhost',
    { names: [ip('10.0.0.1'), dns('localhost')] },
    root,
  )
  await add('for IPv4 in IPv6', { names: [ip('::ffff:127.0.0.1')] }, root)
  await add('for *.test', { names: [LOCAL, dns('*.test')] }, root)
  const { serial } = await add('revoked', { names }, root)
  const lone = await issue('lone', { names }, intermediate)
  shown.set('its authority not sent along', { cert: lone.cert, key: lone.key })
  const own = await issue('server', { names: [LOCAL, dns('localhost')] }, root)
  return { root, intermediate, server: own, revokedSerial: serial, shown }
}
