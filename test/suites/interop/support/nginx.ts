import type { ChildProcess } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawnLogged } from './member-process.js'
import { freePort } from './ports.js'
import { placeOf } from './requirements.js'

const DOCS = new URL('../../../../docs/operate/proxies.md', import.meta.url)

/** The first configuration of nginx in the manual that contains all of `texts`. */
function configurationWith(...texts: readonly string[]): string {
  const blocks = [...readFileSync(DOCS, 'utf8').matchAll(/```nginx\n(.*?)```/gs)]
  const [, found] = blocks.find(([block]) => texts.every((text) => block.includes(text))) ?? []
  if (found === undefined) throw new Error(`the manual has no configuration with ${texts}`)
  return found
}

/** The manual's configuration for the console of the member at `url`. */
export function docsLocation(url: string): string {
  return configurationWith('location /etcd/').replace('http://127.0.0.1:2379', url)
}

/** The manual's configuration with this directive and port, for the member at `url`. */
export function reverseProxyLocation(
  directive: 'proxy_pass' | 'grpc_pass',
  url: string,
  port: 2379 | 2380 = 2379,
): string {
  const address = `127.0.0.1:${port}`
  return configurationWith('location / ', directive, address).replace(address, new URL(url).host)
}

/** nginx on a free port, with nothing outside of `directory`. `directives` are those of its server, and its `upstream`. */
export async function startNginx(
  directory: string,
  directives: string,
  listenOptions = '',
): Promise<{ process: ChildProcess; url: string }> {
  const port = await freePort()
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${directory}/${name};`,
  )
  // When started by root, nginx would read files as another user, who may not have access to the
  // directory.
  const user = process.getuid?.() === 0 ? 'user root;' : ''
  const [upstream = ''] = /^upstream .*?\}/s.exec(directives) ?? []
  const file = join(directory, 'nginx.conf')
  writeFileSync(
    file,
    `daemon off; ${user} pid ${directory}/nginx.pid; error_log stderr warn; events {}
    http { access_log off; ${paths.join(' ')} ${upstream}
      server { listen 127.0.0.1:${port} ${listenOptions}; ${directives.slice(upstream.length)} } }`,
  )
  const words = [placeOf('nginx'), '-e', 'stderr', '-p', directory, '-c', file] as const
  const child = spawnLogged(words, { log: join(directory, 'nginx.log'), cwd: directory })
  return { process: child, url: `http://127.0.0.1:${port}` }
}
