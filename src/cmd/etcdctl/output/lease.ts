/**
 * Output of the lease commands. The Go client has its own structs for these responses, which embed
 * the header's fields. Their protobuf form is only the header.
 */
import { fieldLine, type Output, type Printable, writeOutput } from '../../../cli/printable.js'
import {
  type LeaseGrantResponse,
  type LeaseKeepAliveResponse,
  type LeaseLeasesResponse,
  type LeaseTimeToLiveResponse,
  ResponseHeader,
} from '../../../wire/rpc.js'
import { writeBytesJson } from './byte-encodings.js'
import { headerFields, leaseLine, leaseText, writeField } from './fields.js'
import { writeJsonList, writeStructMembers } from './go-struct-json.js'
import { writeProtobuf } from './message.js'

interface WithHeader {
  readonly header: ResponseHeader | undefined
}

function leaseOutput(
  { header }: WithHeader,
  texts: Readonly<{
    simple: () => Output
    fields: (isHex: boolean) => Output
    members: () => Output
  }>,
): Printable {
  const whole = header ?? ResponseHeader.create({})
  return {
    simple: texts.simple,
    fields: (isHex) => (out) => {
      out.text(headerFields(header, isHex))
      writeOutput(out, texts.fields(isHex))
    },
    json: () => (out) => {
      out.text('{')
      if (writeStructMembers(out, ResponseHeader, whole)) out.text(',')
      writeOutput(out, texts.members())
      out.text('}\n')
    },
    protobuf: () => (out) => writeProtobuf(out, ResponseHeader, whole),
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
  return leaseOutput(response, {
    simple: () => (out) => {
      if (grantedTTL === 0 && TTL === -1) {
        out.text(`lease ${leaseText(ID)} already expired\n`)
        return
      }
      out.text(`lease ${leaseText(ID)} granted with TTL(${grantedTTL}s), remaining(${TTL}s)`)
      if (withKeys) {
        out.text(', attached keys([')
        keys.forEach((key, at) => {
          if (at > 0) out.text(' ')
          out.bytes(key)
        })
        out.text('])')
      }
      out.text('\n')
    },
    fields: (isHex) => (out) => {
      out.text(leaseLine('ID', ID, isHex))
      out.text(fieldLine('TTL', TTL) + fieldLine('GrantedTTL', grantedTTL))
      for (const key of keys) writeField(out, '', 'Key', key)
    },
    members: () => (out) => {
      out.text(`"id":${ID},"ttl":${TTL},"granted-ttl":${grantedTTL},"keys":`)
      if (keys.length === 0) out.text('null')
      else writeJsonList(out, keys, (key) => writeBytesJson(out, key))
    },
  })
}

export const leasesOutput = (response: LeaseLeasesResponse): Printable => {
  const { leases } = response
  return leaseOutput(response, {
    simple: () => (out) => {
      out.text(`found ${leases.length} leases\n`)
      for (const { ID } of leases) out.text(`${leaseText(ID)}\n`)
    },
    fields: (isHex) => (out) => {
      for (const { ID } of leases) out.text(leaseLine('ID', ID, isHex))
    },
    members: () => (out) => {
      out.text('"leases":')
      writeJsonList(out, leases, ({ ID }) => out.text(`{"id":${ID}}`))
    },
  })
}
