import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'

/** The source of `module@version` in Go's cache, where test/suites/external/etcd.sh leaves etcd's modules. */
export function goModuleDirectory(module: string): string | undefined {
  const { GOMODCACHE, GOPATH } = process.env
  const directory = join(GOMODCACHE || join(GOPATH || join(homedir(), 'go'), 'pkg/mod'), module)
  return existsSync(directory) ? directory : undefined
}
