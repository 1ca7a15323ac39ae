/** Prints an error message, and exits with code 1. */
export function fail(message) {
  console.error(`error: ${message}`)
  process.exit(1)
}
