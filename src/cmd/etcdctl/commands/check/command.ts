import type { Command } from '../../../../cli/command.js'
import { switchFlag, textFlag } from '../../../../cli/flag.js'
import type { Run } from '../../session/session.js'

const flagsOf = (name: string, more = '') => [
  textFlag(
    'load',
    `The ${name} check's workload model. Accepted workloads: s(small), m(medium), l(large), ` +
      `xl(xLarge)${more}`,
    's',
  ),
  textFlag(
    'prefix',
    `The prefix for writing the ${name} check's keys.`,
    `/etcdctl-check-${name === 'performance' ? 'perf' : name}/`,
  ),
  switchFlag('auto-compact', 'Compact storage with last revision after test is finished.'),
  switchFlag('auto-defrag', 'Defragment storage after test is finished.'),
]

export const checkCommand: Command<Run> = {
  use: 'check <subcommand>',
  short:
    'commands for checking properties of the etcd cluster. ' +
    'Use `etcdctl check --help` to see subcommands',
  long: 'commands for checking properties of the etcd cluster',
  commands: [
    {
      use: 'perf [options]',
      short: 'Check the performance of the etcd cluster',
      flags: flagsOf(
        'performance',
        '. Different workload models use different configurations in terms of number of clients ' +
          'and expected throughput.',
      ),
      run: async (session) => (await import('./checks.js')).checkPerformance(session),
    },
    {
      use: 'datascale [options]',
      short:
        'Check the memory usage of holding data for different workloads on a given server ' +
        'endpoint.',
      long:
        'If no endpoint is provided, localhost will be used. If multiple endpoints are provided, ' +
        'first endpoint will be used.',
      flags: flagsOf('datascale'),
      run: async (session) => (await import('./checks.js')).checkScale(session),
    },
  ],
}
