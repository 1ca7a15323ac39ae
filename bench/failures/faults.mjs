/**
 * The rows of the failure benchmark. `inject` receives the leader's machine, then the followers'.
 * The broken member is the leader, or with `breaksFollower` the first follower. `seconds` and
 * `timeoutSeconds` replace the duration of the fault and the timeout of the calls.
 */

function isolate(machine, ...others) {
  machine.dropFrom(others)
  for (const other of others) other.dropFrom([machine])
}

export const FAULTS = {
  none: { title: 'No fault', inject: () => undefined },
  'leader-killed': { title: 'Leader killed', inject: (leader) => leader.signal('SIGKILL') },
  'leader-stopped': { title: 'Leader shut down', inject: (leader) => leader.signal('SIGTERM') },
  'leader-paused': { title: 'Leader paused', inject: (leader) => leader.signal('SIGSTOP') },
  'leader-unplugged': { title: 'Leader unplugged', inject: (leader) => leader.unplug() },
  'leader-isolated': { title: 'Leader cut off from its peers', inject: isolate },
  'leader-deaf': {
    title: 'Leader cannot receive from its peers',
    inject: (leader, ...followers) => leader.dropFrom(followers),
  },
  'leader-disk-hangs': { title: "Leader's disk hangs", inject: (leader) => leader.freezeDisk() },
  'leader-disk-full': { title: "Leader's disk is full", inject: (leader) => leader.fillDisk() },
  'follower-isolated': {
    title: 'Follower cut off from its peers',
    breaksFollower: true,
    inject: (leader, follower, other) => isolate(follower, leader, other),
  },
  'follower-loses-leader': {
    title: 'Follower cut off from the leader',
    breaksFollower: true,
    inject: (leader, follower) => isolate(follower, leader),
  },
  'follower-disk-hangs': {
    title: "Follower's disk hangs",
    breaksFollower: true,
    inject: (_leader, follower) => follower.freezeDisk(),
  },
  'follower-disk-full': {
    title: "Follower's disk is full",
    breaksFollower: true,
    inject: (_leader, follower) => follower.fillDisk(),
  },
  'all-disks-stall': {
    title: 'All disks stall for 12 s',
    seconds: 12,
    timeoutSeconds: 10,
    inject: (...machines) => {
      for (const machine of machines) machine.freezeDisk()
    },
  },
  'peer-network-down': {
    title: 'Peer network down for 5 s',
    seconds: 5,
    timeoutSeconds: 10,
    inject: (leader, follower, other) => {
      isolate(leader, follower, other)
      isolate(follower, other)
    },
  },
}
