/** The command line of the big-store benchmark. */
import { parseCommandLine } from '../../tools/lib/command-line.mjs'

export const options = parseCommandLine({
  description:
    'Compares this server with etcd on large values and a large backend. Needs Go and a build.',
  usage: '[scenarios..]',
  positionals: {
    scenarios: {
      type: 'string',
      choices: ['sizes', 'list-large', 'list-stalled', 'list-latency', 'store', 'return', 'scale'],
      default: ['sizes', 'list-large', 'list-stalled', 'list-latency', 'store'],
      describe: 'the scenarios to run, each on a new cluster',
    },
  },
  options: {
    rounds: { type: 'number', default: 3, describe: 'runs of each server; reports the medians' },
    gigabytes: { type: 'number', default: 8, describe: 'data in the scale scenario, half history' },
    'return-gigabytes': { type: 'number', default: 1, describe: 'data in the return scenario' },
    objects: { type: 'number', default: 60_000, describe: 'objects in the store scenario' },
    'put-mebibytes': { type: 'number', default: 200, describe: 'data for each value size' },
    members: { type: 'number', default: 1, choices: [1, 3], describe: 'members of the cluster' },
    tls: { type: 'boolean', default: false, describe: 'use TLS for clients and peers' },
    etcd: { type: 'boolean', default: true, describe: 'also measure etcd; --no-etcd skips it' },
    'catch-up': {
      type: 'boolean',
      default: true,
      describe: 'add a member in the scale scenario; --no-catch-up saves its disk space',
    },
    'shared-disk': {
      type: 'boolean',
      default: false,
      describe: "count the members' own writes instead of all writes to the device",
    },
    directory: {
      type: 'string',
      defaultDescription: '.tmp/bench',
      describe: 'where the data directories are created',
    },
  },
})
