/**
 * Operation counters as etcd's metrics define them. They include the operations in transactions,
 * and the reads for comparisons and previous values.
 */
export class StoreCounts {
  ranges = 0
  puts = 0
  deletes = 0
  /** Store transactions with more than one operation, whatever request caused them. */
  transactions = 0
  /** Total size of the keys and values of all puts. */
  putBytes = 0

  /** Adds the operations of one store transaction. */
  add(done: Readonly<{ ranges: number; puts: number; deletes: number; putBytes: number }>): void {
    this.ranges += done.ranges
    this.puts += done.puts
    this.deletes += done.deletes
    this.putBytes += done.putBytes
    if (done.ranges + done.puts + done.deletes > 1) this.transactions++
  }

  /** Adds the counters of the store that this one replaces. */
  addAll(before: StoreCounts): void {
    this.ranges += before.ranges
    this.puts += before.puts
    this.deletes += before.deletes
    this.putBytes += before.putBytes
    this.transactions += before.transactions
  }
}
