/** Converts between a tenant and the text in its form and its table row. */

import { type ByteString, fromBytes, toBytes } from '../../../src/base/bytes/byte-string.js'
import { bytesFromText, textFromBytes } from '../../../src/base/bytes/byte-text.js'
import { keyOfName } from '../../../src/base/format/key-name.js'
import { parseByteSize } from '../../../src/cmd/etcdctl/arguments/byte-size.js'
import {
  isSizeLimit,
  isTenantName,
  TENANT_LIMITS,
  type Tenant,
  type TenantLimit,
  type TenantLimits,
} from '../../../src/core/auth/tenant-role.js'

type FormValues = Readonly<Record<string, string>>

export const LIMIT_NAMES: Readonly<Record<TenantLimit, string>> = {
  maxBytes: 'Storage',
  maxKeys: 'Keys',
  maxWatches: 'Watches per member',
  writesPerSecond: 'Writes per second',
  maxHistoryBytes: 'History',
}

export const prefixOf = ({ prefix }: Tenant): ByteString => fromBytes(bytesFromText(prefix))

/** An empty field or 0 means no limit. Throws on an invalid field. */
export function limitsOf(values: FormValues): TenantLimits {
  const entries = TENANT_LIMITS.flatMap((limit) => {
    const text = values[limit]?.trim() || '0'
    const count = /^\d{1,15}$/.test(text) ? Number(text) : undefined
    const value = isSizeLimit(limit) ? parseByteSize(text) : count
    if (value !== undefined) return value === 0 ? [] : [[limit, value] as const]
    const expected = isSizeLimit(limit) ? 'a size such as 200MB or 1GiB' : 'a whole number'
    throw new Error(`“${LIMIT_NAMES[limit]}” must be ${expected}, or empty for no limit.`)
  })
  return Object.fromEntries(entries)
}

/** Throws on an invalid field. */
export function tenantOfForm(values: FormValues): Tenant {
  const { name = '', prefix = '' } = values
  if (!isTenantName(name)) {
    throw new Error(
      'A tenant name has up to 63 letters, digits, dots, dashes and underscores, and starts with a letter or digit.',
    )
  }
  if (prefix === '') throw new Error('A tenant needs a key prefix.')
  return { name, prefix: textFromBytes(toBytes(keyOfName(prefix))), limits: limitsOf(values) }
}

const UNITS = Object.entries({
  GB: 1e9,
  GiB: 2 ** 30,
  MB: 1e6,
  MiB: 2 ** 20,
  kB: 1e3,
  KiB: 2 ** 10,
})

/** A limit without rounding, in a form that `limitsOf` reads; empty = no limit. */
export function limitText({ limits }: Tenant, limit: TenantLimit): string {
  const value = limits[limit]
  return value === undefined || !isSizeLimit(limit) ? String(value ?? '') : exactSizeText(value)
}

/** A size in the largest unit that divides it, which is how a limit was typed. */
export function exactSizeText(bytes: number): string {
  const [unit, factor] = UNITS.find(([, size]) => bytes % size === 0) ?? ['B', 1]
  return `${bytes / factor} ${unit}`
}
