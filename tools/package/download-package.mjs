/** Downloads of npm packages that `npm ci` does not install on this machine. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Downloads a package into `directory`, verifies it, and unpacks these `files`, or all. Returns the
 * path of the package's root.
 */
export function downloadPackage({ name, version, integrity }, directory, files = []) {
  execFileSync('npm', ['pack', '--loglevel=error', '--prefer-offline', `${name}@${version}`], {
    cwd: directory,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const tarball = join(directory, `${name.replace('@', '').replace('/', '-')}-${version}.tgz`)
  const actual = `sha512-${createHash('sha512').update(readFileSync(tarball)).digest('base64')}`
  if (actual !== integrity)
    throw new Error(`${name}@${version} has the checksum ${actual} instead of ${integrity}`)
  const members = files.map((file) => `package/${file}`)
  execFileSync('tar', ['-xzf', tarball, ...members], { cwd: directory })
  return join(directory, 'package')
}
