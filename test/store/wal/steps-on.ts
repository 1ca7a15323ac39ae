import type { Disk } from '../../../src/ports/disk.js'

/** Records all later operations that change the disk or make a change durable. */
export function stepsOn(disk: Disk): string[] {
  const steps: string[] = []
  function note<Given extends unknown[], Result>(
    work: (...given: Given) => Result,
    text: (...given: Given) => string,
  ): (...given: Given) => Result {
    return (...given) => {
      steps.push(text(...given))
      return work(...given)
    }
  }
  disk.rename = note(disk.rename.bind(disk), (from, to) => `rename ${from} ${to}`)
  disk.syncDirectory = note(disk.syncDirectory.bind(disk), (path) => `sync ${path}`)
  const open = disk.open.bind(disk)
  disk.open = (path, options) => {
    steps.push(
      `${options.create ? 'create' : 'open'} ${path}${options.isDurable ? ' durable' : ''}`,
    )
    const file = open(path, options)
    return {
      path,
      get bytes() {
        return file.bytes
      },
      write: note(file.write.bind(file), ({ length }, at) => `write ${length} at ${at}`),
      writeSync: note(file.writeSync.bind(file), ({ length }, at) => `write ${length} at ${at}`),
      fillZeros: note(file.fillZeros.bind(file), (start, end) => `zeros ${start} to ${end}`),
      truncate: note(file.truncate.bind(file), (bytes) => `truncate ${bytes}`),
      truncateAsync: note(file.truncateAsync.bind(file), (bytes) => `truncate ${bytes}`),
      sync: note(file.sync.bind(file), () => 'sync'),
      tryLock: () => file.tryLock(),
      close: note(file.close.bind(file), () => 'close'),
    }
  }
  return steps
}
