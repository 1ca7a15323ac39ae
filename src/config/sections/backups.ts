import type { Settings } from '../sources/settings.js'

/** A location that was meant as a URL, perhaps with quotes or spaces before it. */
const URL_LIKE = /^["'\s]*(s3:|[a-z][a-z0-9+]*:\/\/)/i

/** The age public keys for which backups are encrypted. */
export const backupRecipients = (settings: Settings): readonly string[] =>
  settings.get('backup-encryption-recipients').flatMap((key) => key.trim() || [])

function scheduleProblem(settings: Settings): string | undefined {
  if (settings.get('backup-interval') <= 0) return '--backup-interval must be longer than 0s'
  // Backups in a tight loop would replace all retained backups within seconds.
  if (settings.get('backup-interval') < 1) {
    return (
      '--backup-interval must be at least 1ms; in a configuration file a number without a unit ' +
      'is nanoseconds, so write a unit, as in 24h'
    )
  }
  if (settings.get('backup-log-interval') < 0) return '--backup-log-interval must not be negative'
  return settings.get('backup-retention') < 1 ? '--backup-retention must be at least 1' : undefined
}

/** Why the backup settings are invalid; undefined if they are valid. */
export function backupProblem(settings: Settings): string | undefined {
  const location = settings.get('backup-dir')
  if (URL_LIKE.test(location) && !location.startsWith('s3://')) {
    return (
      '--backup-dir must be a directory or s3://bucket/prefix, without quotes or spaces around ' +
      'it; for a directory with this name, put ./ before it'
    )
  }
  if (backupRecipients(settings).some((key) => !key.startsWith('age1'))) {
    return (
      '--backup-encryption-recipients takes age public keys, which start with age1; never give ' +
      'a member the secret key'
    )
  }
  return scheduleProblem(settings)
}
