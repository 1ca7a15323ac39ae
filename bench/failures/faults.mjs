/** The rows of the failure benchmark. `inject` receives the leader's machine, then the followers'. */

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
    inject: (leader, follower, other) => isolate(follower, leader, other),
  },
  'follower-loses-leader': {
    title: 'Follower cut off from the leader',
    inject: (leader, follower) => isolate(follower, leader),
  },
  'follower-disk-hangs': {
    title: "Follower's disk hangs",
    inject: (_leader, follower) => follower.freezeDisk(),
  },
}
