import { mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'

/** One file, without its trailing zeros, which make up most of a WAL segment. */
type Packed = Readonly<{ path: string; bytes: number; content: string }>

const withoutZeros = (content: Buffer): Buffer => {
  let end = content.length
  while (end > 0 && content[end - 1] === 0) end -= 1
  return content.subarray(0, end)
}

/** Packs the files of a directory into one small archive, without a member's reserve, which is random filler. */
export function packDirectory(directory: string, archive: string): void {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name !== 'reserve')
    .map((entry): Packed => {
      const path = join(entry.parentPath, entry.name)
      const content = readFileSync(path)
      return {
        path: relative(directory, path),
        bytes: content.length,
        content: withoutZeros(content).toString('base64'),
      }
    })
  mkdirSync(dirname(archive), { recursive: true })
  writeFileSync(archive, gzipSync(JSON.stringify(files), { level: 9 }))
}

export function unpackDirectory(archive: string, directory: string): void {
  const files = JSON.parse(gunzipSync(readFileSync(archive)).toString()) as readonly Packed[]
  for (const { path, bytes, content } of files) {
    const file = join(directory, path)
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 })
    writeFileSync(file, Buffer.from(content, 'base64'), { mode: 0o600 })
    truncateSync(file, bytes)
  }
}
