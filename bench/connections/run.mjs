/** `npm run bench:connections`. docs/reference/benchmarks.md describes the method. */
import { parseCommandLine } from '../../tools/lib/command-line.mjs'
import { COMPARISON_OPTIONS, compare, fail } from '../lib/comparison.mjs'
import { newClientWorkloads } from './new-clients.mjs'
import { GRPC_WRITERS, shortConnectionWorkloads } from './short-connections.mjs'

const options = parseCommandLine({
  description:
    'Compares this server with etcd on new connections. Needs a build, Go, openssl, h2load, wrk ' +
    "and nginx, and Debian's etcd for the v2 API. BENCH_PEER names another program to compare with.",
  options: {
    ...COMPARISON_OPTIONS,
    clients: { type: 'number', default: 3000, describe: 'new clients without TLS' },
    'tls-clients': { type: 'number', default: 1500, describe: 'new clients with TLS' },
    puts: { type: 'number', default: 1000, describe: 'puts in flight on a busy member' },
    seconds: { type: 'number', default: 3, describe: 'duration of the JSON and v2 reads' },
    requests: { type: 'number', default: 4000, describe: 'puts through nginx' },
  },
})
for (const name of ['clients', 'tls-clients', 'puts', 'seconds'])
  if (options[name] < 1) fail(`--${name} must be at least 1`)
if (options.requests < GRPC_WRITERS) fail(`--requests must be at least ${GRPC_WRITERS}`)

await compare([...newClientWorkloads(options), ...shortConnectionWorkloads(options)], options)
