import { createJoining } from '../../../src/join/start-by-joining.js'
import { findStart } from '../../../src/server/bootstrap/find-start.js'
import { openOrRebuild } from '../../../src/server/startup/rebuild-snapshot.js'
import { assertStateCanRun } from '../../../src/server/startup/state-checks.js'

/** The production code that decides how a member starts. Known bugs replace parts of it. */
export const STARTUP_STEPS = { assertStateCanRun, createJoining, findStart, openOrRebuild } as const

export type StartupSteps = typeof STARTUP_STEPS
