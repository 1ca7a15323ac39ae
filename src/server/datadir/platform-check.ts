/**
 * An error message if a member cannot run on this operating system. Windows cannot sync a
 * directory, so a crash could lose acknowledged writes.
 */
export const platformProblem = (platform: NodeJS.Platform): string | undefined =>
  platform === 'win32'
    ? 'a member cannot run on Windows, which does not make new files durable: run it in WSL 2 or ' +
      'in a container'
    : undefined
