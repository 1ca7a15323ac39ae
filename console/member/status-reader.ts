import type { ConsoleStatus } from '../../src/base/console-status.js'
import { MemberClient } from './member-client.js'

const SERVING: ConsoleStatus = { isLearner: false, voters: [] }

/** Reads whether the member can serve the console. Undefined = it does not respond. */
export async function readConsoleStatus(base: URL): Promise<ConsoleStatus | undefined> {
  const response = await new MemberClient({ base }).page('console/status').catch(() => undefined)
  if (response === undefined || [502, 503, 504].includes(response.status)) return undefined
  try {
    return { ...SERVING, ...(JSON.parse(response.text) as Partial<ConsoleStatus>) }
  } catch {
    // A proxy has responded instead. The views report its errors.
    return SERVING
  }
}
