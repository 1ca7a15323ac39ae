/**
 * Strips enclosing quotes and a trailing carriage return from an environment variable. Shells and
 * systemd remove the quotes themselves, but `docker run --env-file` does not.
 */
export function stripQuotes(given: string): string {
  const text = given.replace(/\r$/, '')
  return /^"([^"]*)"$/.exec(text)?.[1] ?? /^'([^']*)'$/.exec(text)?.[1] ?? text
}
