import type { Command } from '../../../../cli/command.js'
import { durationFlag, switchFlag, textFlag } from '../../../../cli/flag.js'
import type { Run } from '../../session/session.js'

export const captureCommand: Command<Run> = {
  use: 'capture [options] <filename>',
  isExtension: true,
  short: 'Records client requests: methods, sizes, hashed keys and timing',
  long:
    'Writes one JSON line per request, for replay against another cluster. Values, passwords\n' +
    'and user names are never recorded. Keys are hashed, preserving lengths and shared ' +
    'prefixes.\n',
  flags: [
    switchFlag('cluster', 'use all endpoints from the cluster member list'),
    durationFlag('for', 'capture duration', '1m0s'),
    switchFlag('plain-keys', 'record keys without hashing them'),
  ],
  run: async (session) => (await import('./capture.js')).runCapture(session),
}

export const replayCommand: Command<Run> = {
  use: 'replay [options] <filename>',
  isExtension: true,
  short: 'Replays captured requests against another cluster and compares latencies',
  long:
    'Sends the requests recorded by `etcdctl capture` with their original order and timing.\n' +
    'It writes, deletes and compacts: use a cluster whose data you do not need.\n',
  flags: [
    textFlag('speed', 'speed factor relative to the capture', '1'),
    switchFlag('same-cluster', 'allow replaying against the cluster that was captured'),
  ],
  run: async (session) => (await import('./replay.js')).runReplay(session),
}
