/**
 * The first revision after `before` at which a condition holds. The condition must hold from that
 * revision up to `last`.
 */
export async function firstRevisionWhere(
  holds: (revision: number) => Promise<boolean>,
  { before, last }: Readonly<{ before: number; last: number }>,
): Promise<number> {
  let [without, found] = [before, last]
  while (found - without > 1) {
    const middle = without + Math.floor((found - without) / 2)
    if (await holds(middle)) found = middle
    else without = middle
  }
  return found
}
