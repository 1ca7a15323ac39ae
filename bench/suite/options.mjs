/** The command line of the benchmark. The process of each row receives the same arguments. */
import { parseCommandLine } from '../../tools/lib/command-line.mjs'

const values = parseCommandLine({
  description:
    'Benchmarks this server and etcd, and writes a result file. Run `npm run build` first.',
  options: {
    quick: { type: 'boolean', default: false, describe: 'run one round, with a tenth of the load' },
    full: { type: 'boolean', default: false, describe: 'also run the longest rows' },
    only: {
      type: 'string',
      describe: 'run only the rows whose name contains this text, including the longest rows',
    },
    keys: {
      type: 'number',
      defaultDescription: '1000000, or 50000 with --quick',
      describe: 'keys in the rows with a large backend',
    },
  },
})

export const isQuick = values.quick
export const roundCount = isQuick ? 1 : 3
export const isFull = values.full
export const only = values.only?.toLowerCase()
export const manyKeys = values.keys ?? (isQuick ? 50_000 : 1_000_000)

/** Only a complete run with default settings may replace the published result. */
export const isPublishable =
  !isQuick &&
  only === undefined &&
  values.keys === undefined &&
  !Object.keys(process.env).some((name) => name === 'BENCH_PEER' || name.startsWith('ETCD_'))
