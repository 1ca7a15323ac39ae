import { humanSize } from '../../../../base/format/human-size.js'
import { visibleJson, visibleText } from '../../../../base/format/visible-text.js'
import type { Printable } from '../../../../cli/printable.js'
import type { Table } from '../../../../cli/table.js'
import type { Tenant } from '../../../../core/auth/tenant-role.js'
import type { TenantUse } from './usage.js'

type Uses = ReadonlyMap<string, TenantUse>

/** `12 of 100`, with `-` if no member reported the usage. */
const share = (
  used: number | undefined,
  most: number | undefined,
  text: (value: number) => string = String,
): string =>
  `${used === undefined ? '-' : text(used)}${most === undefined ? '' : ` of ${text(most)}`}`

const tableOf = (tenants: readonly Tenant[], uses: Uses): Table => ({
  header: ['Name', 'Prefix', 'Bytes', 'Keys', 'Watches', 'Writes per second', 'History'],
  rows: tenants.map(({ name, prefix, limits }) => {
    const use = uses.get(name)
    return [
      name,
      visibleText(prefix),
      share(use?.bytes, limits.maxBytes, humanSize),
      share(use?.keys, limits.maxKeys),
      share(use?.watches, limits.maxWatches),
      limits.writesPerSecond === undefined ? '' : `at most ${limits.writesPerSecond}`,
      share(use?.historyBytes, limits.maxHistoryBytes, humanSize),
    ]
  }),
})

/** Tenants with their limits and usage. */
export function tenantsOutput(tenants: readonly Tenant[], uses: Uses): Printable {
  const table = (): Table => tableOf(tenants, uses)
  return {
    simple: () =>
      table()
        .rows.map((row) => `${row.join(', ')}\n`)
        .join(''),
    table,
    json: () =>
      `${visibleJson(
        tenants.map(({ name, prefix, limits }) => ({ name, prefix, limits, used: uses.get(name) })),
      )}\n`,
  }
}
