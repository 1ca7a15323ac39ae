/** What to do after each error. The first pattern that matches the error's message applies. */
const NEXT_STEPS: readonly (readonly [RegExp, string])[] = [
  [/^The outcome is unknown/, ''],
  [/is not responding|connection .*was lost/, 'Try again when the member responds.'],
  [
    /request timed out|no leader|leader changed/,
    'Try again. The Cluster view shows which members are running.',
  ],
  [/permission denied/, 'Your user has no permission for this. Sign in as a user who has it.'],
  [
    /has been compacted/,
    'Choose a later revision. Older versions are only in snapshots and backups.',
  ],
  [/is a future revision/, 'Choose an earlier revision. The Cluster view shows the current one.'],
  [/database space exceeded/, 'The Maintenance view says how to free space.'],
  [/request is too large/, 'Use a smaller value, or raise --max-request-bytes.'],
  [/too many requests/, 'Wait a moment, and try again.'],
  [/requested lease not found/, 'The Leases view lists the leases that have not expired.'],
  [/too large lease TTL/, 'Choose a TTL of at most 9,000,000,000 seconds.'],
  [
    /member URLs are invalid/,
    'Each peer URL must have the form http://HOST:PORT or https://HOST:PORT.',
  ],
  [
    /Peer URLs already exists/,
    'Choose other peer URLs, or first remove the member that has these.',
  ],
  [
    /unhealthy cluster|not enough started members/,
    'Start or remove the members that are not connected, wait five seconds, and try again.',
  ],
  [/too many learner members/, 'Promote or remove a learner first, or raise --max-learners.'],
  [/in sync with leader/, 'Wait until the learner is running and has caught up, and try again.'],
  [/(user|role) name already exists/, 'Choose another name.'],
  [
    /(member|name) not found|is not granted|not leader|bad leader transferee|a learner member$/,
    'The cluster has changed since this view was read. Check the view, and start again.',
  ],
]

/** Adds the next step to an error message that has none. */
export function withNextStep(message: string): string {
  const [, step = ''] = NEXT_STEPS.find(([pattern]) => pattern.test(message)) ?? []
  return step === '' ? message : `${message}${message.endsWith('.') ? '' : '.'} ${step}`
}
