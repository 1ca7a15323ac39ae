import { bytesFromText, textFromBytes } from '../../../base/bytes/byte-text.js'
import { prefixEnd } from '../../../base/prefix-end.js'
import type { Printable } from '../../../cli/printable.js'
import type { Permission } from '../../../wire/mvccpb.js'
import { AuthRoleGetResponse } from '../../../wire/rpc.js'
import { headerFields, quotedLine } from './fields.js'
import { messageOutput } from './message.js'

const OPEN_END = '\0'

/** Formats a key range. Only a bounded range has a closing parenthesis. */
export const formatRange = (key: string, end: string): string =>
  end === OPEN_END ? `[${key}, <open ended>` : `[${key}, ${end})`

function permissionLine({ key, rangeEnd }: Permission): string {
  const [from, to] = [key, rangeEnd].map(textFromBytes) as [string, string]
  if (to === '') return `\t${from}\n`
  const isPrefix = from !== '' && textFromBytes(prefixEnd(bytesFromText(from))) === to
  return `\t${formatRange(from, to)}${isPrefix ? ` (prefix ${from})` : ''}\n`
}

/** The root role has full access without any explicit permission. */
const ALL_KEYS = `\t${formatRange('', OPEN_END)}\n`

function text(role: string, permissions: readonly Permission[]): string {
  if (role === 'root' && permissions.length === 0) {
    return `Role root\nKV Read:\n${ALL_KEYS}KV Write:\n${ALL_KEYS}`
  }
  const linesOf = (type: Permission['permType']): string =>
    permissions
      .filter(({ permType }) => permType === type || permType === 'READWRITE')
      .map(permissionLine)
      .join('')
  return `Role ${role}\nKV Read:\n${linesOf('READ')}KV Write:\n${linesOf('WRITE')}`
}

export const roleOutput = (role: string, response: AuthRoleGetResponse): Printable =>
  messageOutput(AuthRoleGetResponse, response, {
    simple: () => text(role, response.perm),
    fields: (isHex) =>
      headerFields(response.header, isHex) +
      response.perm
        .map(
          ({ permType, key, rangeEnd }) =>
            // etcd prints two spaces in this field only.
            '"PermType" :  ' +
            `${permType}\n${quotedLine('Key', key)}${quotedLine('RangeEnd', rangeEnd)}`,
        )
        .join(''),
  })
