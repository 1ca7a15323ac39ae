import { countText } from '../../../src/base/format/count-text.js'
import type { MemberMetrics } from '../../../src/diagnosis/member-metrics.js'
import { sizeText } from '../format-numbers.js'
import { exactSizeText } from './tenant-form.js'

const NAME = 'etcd_server_tenant'

/** A tenant's usage and limits. */
export interface TenantUsage {
  readonly name: string
  /** `12 MiB of 200 MiB`, or without a limit `12 MiB`. */
  readonly bytes: string
  readonly history: string
  readonly keys: string
  readonly watches: string
  readonly refusals: string
  /** At or near a limit: requests are being rejected, or soon will be. */
  readonly isNearLimit: boolean
}

/** The fraction of a limit at which the console warns. */
const NEAR = 0.9

/** The usage of each tenant as this member reports it, sorted by name. */
export function tenantsOf(metrics: MemberMetrics): readonly TenantUsage[] {
  const metric = (part: string, tenant: string, of?: string): number | undefined =>
    metrics
      .samples(`${NAME}_${part}`)
      .find(({ labels }) => labels.tenant === tenant && labels.of === of)?.value
  const names = metrics.samples(`${NAME}_keys`).map(({ labels }) => labels.tenant ?? '')
  return names.sort().map((name) => {
    let isNearLimit = false
    const use = (part: string, textOf: (value: number) => string, limitOf = textOf): string => {
      const used = metric(part, name) ?? 0
      const limit = metric('limit', name, part)
      if (limit === undefined) return textOf(used)
      isNearLimit ||= used >= limit * NEAR
      return `${textOf(used)} of ${limitOf(limit)}`
    }
    return {
      name,
      bytes: use('bytes', sizeText, exactSizeText),
      history: use('history_bytes', sizeText, exactSizeText),
      keys: use('keys', countText),
      watches: use('watches', countText),
      refusals: countText(metric('refusals_total', name) ?? 0),
      isNearLimit,
    }
  })
}
