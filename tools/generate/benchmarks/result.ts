/** The result file that bench/run.mjs writes, and the comparisons that are derived from it. */

export interface Measurement {
  readonly name: string
  readonly unit: string
  readonly better: 'higher' | 'lower'
  /** The medians of the rounds. */
  readonly etcd: number
  readonly ours: number
  /** The lowest and the highest ratio of a round; null if a divisor was 0. */
  readonly ratioMin: number | null
  readonly ratioMax: number | null
}

export interface Row {
  readonly group: string
  readonly name: string
  /** Differs from the version of the run in the v2 rows. */
  readonly etcdVersion: string
  readonly durationSeconds: number
  /** Empty if the row failed. */
  readonly measurements: readonly Measurement[]
  readonly failure?: string
}

export interface BenchmarkResult {
  readonly versions: { readonly product: string; readonly etcd: string; readonly node: string }
  readonly machine: {
    readonly cpu: string
    readonly cores: number
    readonly memoryGiB: number
    readonly os: string
  }
  /** The start of the run, in ISO 8601 format. */
  readonly date: string
  readonly durationSeconds: number
  readonly rows: readonly Row[]
}

export interface Comparison extends Measurement {
  readonly workload: string
  /** Above 1 if ours is better, rounded to two decimals. Not finite if the divisor is 0. */
  readonly ratio: number
}

export function comparisonsOf(result: BenchmarkResult, row: Row): Comparison[] {
  const isUsualEtcd = row.etcdVersion === result.versions.etcd
  const workload = isUsualEtcd ? row.name : `${row.name} (etcd ${row.etcdVersion})`
  return row.measurements.map((measurement) => {
    const { better, etcd, ours } = measurement
    const ratio = better === 'higher' ? ours / etcd : etcd / ours
    return { ...measurement, workload, ratio: Number(ratio.toFixed(2)) }
  })
}
