import { linkSync, mkdirSync, rmdirSync } from 'node:fs'
import { basename, join } from 'node:path'

/** Suffix of the second link to a LevelDB log. */
export const LINK_SUFFIX = '.link'

/**
 * Puts a directory in the place of a deleted log, with the log's content inside: see
 * `ObsoleteFiles`. Does nothing while the name is taken, or when the second link is gone.
 */
export function maybeCreateLogPlaceholder(log: string): void {
  let isCreated = false
  try {
    mkdirSync(log, { mode: 0o700 })
    isCreated = true
    linkSync(`${log}${LINK_SUFFIX}`, join(log, basename(log)))
  } catch {
    if (isCreated) attempt(() => rmdirSync(log))
  }
}

/** Runs a step whose failure can only fail a copy: the disk is full, or has no hard links. */
export function attempt(step: () => void): void {
  try {
    step()
  } catch {
    // The member itself does not depend on it.
  }
}
