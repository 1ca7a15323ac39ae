/** Does what the image's message about a data directory says, as an operator would. */
import { expect } from 'vitest'
import { logs, sh } from './docker.js'

/** The values that a message asks for. With one container, `kubectl exec` is `docker exec`. */
const VARIABLES = `CONTAINER=member POD=member VOLUME=fresh
  kubectl() { docker "$1" "$2" "\${@:4}"; }`

/** The paragraph that starts the steps for a directory, up to the setting that it ends with. */
function stepsFor(directory: string, log: string): RegExpExecArray {
  const opening =
    directory === 'new'
      ? 'For a new, empty member,'
      : `(?:To serve the data in ${directory},|In a cluster,)`
  const setting = 'set (ETCD_DATA_DIR|--data-dir|data-dir in /a.yml) to (/\\S*)[,.](?: |$)'
  const steps = new RegExp(`^  ${opening}.*?${setting}`, 'ms').exec(log)
  if (steps === null) throw new Error(`no steps for ${directory} in: ${log.slice(0, 3000)}`)
  return steps
}

/**
 * Runs the commands that the container `member` has printed for a directory, or for a `new` member,
 * and removes the container. Returns its `docker run` line with the changes that the message asks
 * for. A configuration file must be named.yml, mounted at /a.yml.
 */
export async function followSteps(directory: string, line: string): Promise<string> {
  const [steps, key, path] = stepsFor(directory, await logs())
  const commands = steps.split('\n').filter((one) => one.startsWith('    '))
  // The first attempt is abandoned before it copies anything.
  const abandoned = commands.filter((one) => one.includes('docker pause'))
  await sh([VARIABLES, ...abandoned, ...commands].join('\n'))
  // A failure in a list of commands does not end the script, but leaves the container.
  if (steps.includes('docker rm')) expect(await sh('docker ps -aqf name=member')).toBe('')
  else await sh('docker rm -fv member')

  let changed = line
  if (steps.includes('mount that volume at /data')) changed = `-v fresh:/data ${changed}`
  if (steps.includes('remove the WAL directory')) changed = changed.replace(/--wal-dir \S+/, '')
  const walDir = /set the WAL directory to (\S+),/.exec(steps)?.[1]
  if (walDir !== undefined) changed = changed.replace(/--wal-dir \S+/, `--wal-dir ${walDir}`)
  if (key === 'ETCD_DATA_DIR') return `-e ETCD_DATA_DIR=${path} ${changed}`
  if (key === '--data-dir') return changed.replace(/--data-dir \S+/, `--data-dir ${path}`)
  await sh(`echo 'data-dir: ${path}' >>named.yml`)
  return changed
}
