/**
 * The clients of the failure benchmark. The endpoints follow a client's `command`. It prints a line
 * when it is ready, and each line of its input starts a phase: before the fault, until the fault is
 * detected, and afterwards. At the end of its input, it waits for its calls and prints JSON.
 */
import { join } from 'node:path'

export const PYTHON = process.env.PYTHON ?? '/usr/bin/python3'
/** Calls per second of the client with watches and leases. */
const STREAMS_RATE = 100

const go =
  (...flags) =>
  ({ clientProgram, timeoutSeconds }) => [clientProgram, `-timeout=${timeoutSeconds}s`, ...flags]

const node =
  (library) =>
  ({ timeoutSeconds }) => [
    process.execPath,
    join(import.meta.dirname, 'client.mjs'),
    library,
    `${timeoutSeconds}`,
  ]

const duringFault = ({ phases }, field) => phases[1][field] + phases[2][field]
const percent = (part, whole) => (whole === 0 ? '-' : ((100 * part) / whole).toFixed(1))

const FAILURES = {
  'Successful calls': (result) => duringFault(result, 'calls') - duringFault(result, 'failed'),
  'Failed (%)': (result) => percent(duringFault(result, 'failed'), duringFault(result, 'calls')),
  'Failed after detection (%)': ({ phases }) => percent(phases[2].failed, phases[2].calls),
}

export const CLIENTS = {
  workers: {
    title: '200 Go workers, all endpoints',
    command: (settings) => go('-workers=200', `-rate=${settings.rate}`)(settings),
    columns: FAILURES,
  },
  sequential: {
    title: 'One Go worker, all endpoints',
    command: go('-workers=1', '-rate=50'),
    columns: FAILURES,
  },
  streams: {
    title: 'Go with watches and leases, all endpoints',
    command: go('-streams', `-rate=${STREAMS_RATE}`),
    columns: {
      'Affected requests (s)': (result) =>
        (duringFault(result, 'affected') / STREAMS_RATE).toFixed(1),
      'Write gap (s)': ({ putGapSeconds }) => putGapSeconds.toFixed(1),
      'Watch gap (s)': ({ watchGapSeconds }) => watchGapSeconds.toFixed(1),
      'Lost leases': ({ lostLeases }) => lostLeases,
    },
  },
  python: {
    title: 'Python, all endpoints',
    command: ({ timeoutSeconds }) => [
      PYTHON,
      join(import.meta.dirname, 'client.py'),
      `${timeoutSeconds}`,
    ],
    columns: FAILURES,
  },
  node: {
    title: 'Node.js with etcd-server/client, all endpoints',
    command: node('etcd-server'),
    columns: FAILURES,
  },
  etcd3: {
    title: 'Node.js with etcd3, all endpoints',
    command: node('etcd3'),
    columns: FAILURES,
  },
  'one-endpoint': {
    title: 'Go, only the broken member',
    command: go('-rate=20'),
    hasOneEndpoint: true,
    columns: FAILURES,
  },
  serializable: {
    title: 'Go with serializable gets, only the broken member',
    command: go('-rate=20', '-serializable'),
    hasOneEndpoint: true,
    columns: FAILURES,
  },
}
