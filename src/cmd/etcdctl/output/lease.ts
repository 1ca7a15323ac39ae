/**
 * Output of the lease commands. The Go client has its own structs for these responses, which embed
 * the header's fields. Their protobuf form is only the header.
 */
import { textFromBytes } from '../../../base/bytes/byte-text.js'
import { fieldLine, type Printable } from '../../../cli/printable.js'
import {
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseTimeToLiveResponse,
  ResponseHeader,
} from '../../../wire/rpc.js'
import { headerFields, leaseLine, leaseText, quotedLine } from './fields.js'
import { bytesJson, structMembers } from './go-struct-json.js'

interface WithHeader {
  readonly header: ResponseHeader | undefined
}

function leaseOutput(
  { header }: WithHeader,
  texts: Readonly<{
    simple: () => string
    fields: (isHex: boolean) => string
    members: () => string
  }>,
): Printable {
  const whole = header ?? ResponseHeader.create({})
  return {
    simple: texts.simple,
    fields: (isHex) => headerFields(header, isHex) + texts.fields(isHex),
    json: () => `{${[...structMembers(ResponseHeader, whole), texts.members()].join(',')}}\n`,
    protobuf: () => ResponseHeader.encode(whole),
  }
}

export const grantOutput = (response: LeaseGrantResponse): Printable => {
  const { ID, TTL } = response
  return leaseOutput(response, {
    simple: () => `lease ${leaseText(ID)} granted with TTL(${TTL}s)\n`,
    fields: (isHex) => leaseLine('ID', ID, isHex) + fieldLine('TTL', TTL),
    members: () => `"ID":${ID},"TTL":${TTL},"Error":""`,
  })
}

export const keepAliveOutput = (response: LeaseKeepAliveResponse): Printable => {
  const { ID, TTL } = response
  return leaseOutput(response, {
    simple: () => `lease ${leaseText(ID)} keepalived with TTL(${TTL})\n`,
    fields: (isHex) => leaseLine('ID', ID, isHex) + fieldLine('TTL', TTL),
    members: () => `"ID":${ID},"TTL":${TTL}`,
  })
}

export const timeToLiveOutput = (
  response: LeaseTimeToLiveResponse,
  withKeys: boolean,
): Printable => {
  const { ID, TTL, grantedTTL, keys } = response
  const attached = () => `, attached keys([${keys.map(textFromBytes).join(' ')}])`
  return leaseOutput(response, {
    simple: () =>
      grantedTTL === 0 && TTL === -1
        ? `lease ${leaseText(ID)} already expired\n`
        : `lease ${leaseText(ID)} granted with TTL(${grantedTTL}s), remaining(${TTL}s)` +
          `${withKeys ? attached() : ''}\n`,
    fields: (isHex) =>
      leaseLine('ID', ID, isHex) +
      fieldLine('TTL', TTL) +
      fieldLine('GrantedTTL', grantedTTL) +
      keys.map((key) => quotedLine('Key', key)).join(''),
    members: () =>
      `"id":${ID},"ttl":${TTL},"granted-ttl":${grantedTTL},` +
      `"keys":${keys.length === 0 ? 'null' : `[${keys.map(bytesJson).join(',')}]`}`,
  })
}

export const leasesOutput = (response: LeaseLeasesResponse): Printable => {
  const ids = response.leases.map(({ ID }) => ID)
  return leaseOutput(response, {
    simple: () => `found ${ids.length} leases\n${ids.map((id) => `${leaseText(id)}\n`).join('')}`,
    fields: (isHex) => ids.map((id) => leaseLine('ID', id, isHex)).join(''),
    members: () => `"leases":[${ids.map((id) => `{"id":${id}}`).join(',')}]`,
  })
}
