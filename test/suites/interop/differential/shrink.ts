/**
 * Removes ever shorter runs of steps from a failing script, as long as it still fails and `withinMs` has not passed. The
 * last step, which shows the failure, is kept.
 */
export async function shrink<Step, Failure extends { readonly script: readonly Step[] }>(
  failure: Failure & { readonly script: readonly Step[] },
  run: (script: readonly Step[]) => Promise<Failure | undefined>,
  withinMs: number,
): Promise<Failure> {
  const deadline = Date.now() + withinMs
  let shortest: Failure = failure
  for (
    let size = failure.script.length - 1;
    size >= 1;
    size = size === 1 ? 0 : Math.ceil(size / 2)
  ) {
    for (let from = 0; from < shortest.script.length - 1 && Date.now() < deadline; ) {
      const { script } = shortest
      const shorter = await run(script.toSpliced(from, Math.min(size, script.length - 1 - from)))
      if (shorter === undefined) from += size
      else shortest = shorter
    }
  }
  return shortest
}
