/** Items that can be iterated any number of times, such as an array. */
export interface Sequence<Item> extends Iterable<Item> {
  readonly length: number
}
