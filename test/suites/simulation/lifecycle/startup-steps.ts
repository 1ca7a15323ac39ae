import { createJoining } from '../../../../src/join/start-by-joining.js'
import { findStart } from '../../../../src/server/bootstrap/find-start.js'
import { planSettingsOf } from '../../../../src/server/recovery/recover.js'
import { assertStateCanRun } from '../../../../src/server/startup/state-checks.js'

/** The production code that decides how a member starts. Known bugs replace parts of it. */
export const STARTUP_STEPS = {
  assertStateCanRun,
  createJoining,
  findStart,
  planSettingsOf,
} as const

export type StartupSteps = typeof STARTUP_STEPS
