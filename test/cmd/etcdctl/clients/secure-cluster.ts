/** In-process members with client mTLS and authentication, as in the production runbook. */
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { type RequestOptions, request } from 'node:https'
import { join, resolve } from 'node:path'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { type ClientOptions, EtcdClient } from '../../../../src/client/client.js'
import { METHODS } from '../../../../src/client/methods.js'
import { runEtcdctl } from '../../../../src/cmd/etcdctl/program.js'
import { Etcd } from '../../../../src/index.js'
import { type Issued, issue } from '../../../platform/tls/issuer.js'
import { freePort } from '../../../suites/interop/support/ports.js'
import { RecordedConsole } from '../recorded-console.js'

type Settings = NonNullable<Parameters<typeof Etcd.start>[0]>
/** Writes a file in the test's directory, and returns its path. */
type WriteFile = (name: string, content: string | Uint8Array) => string

/**
 * Starts one member for each settings function. The users `root` and `admin` have the root role,
 * and `app` may use all keys. Every password is `pw`. No user is named `browser`.
 */
export async function startSecureCluster(...all: readonly ((file: WriteFile) => Settings)[]) {
  mkdirSync(resolve('.tmp'), { recursive: true })
  const directory = mkdtempSync(join(resolve('.tmp'), 'clients-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))
  const file: WriteFile = (name, content) => {
    writeFileSync(join(directory, name), content)
    return join(directory, name)
  }
  const ca = await issue('etcd-ca', { authority: true })
  const leaf = (name: string): Promise<Issued> => issue(name, {}, ca)
  const [own, root, app, browser] = [
    await leaf('member'),
    await leaf('root'),
    await leaf('app'),
    await leaf('browser'),
  ]
  const caFile = file('ca.crt', ca.cert)
  const peerUrls = await Promise.all(all.map(async () => `http://127.0.0.1:${await freePort()}`))
  const tls = { certFile: file('member.crt', own.cert), keyFile: file('member.key', own.key) }
  const members = await Promise.all(
    all.map((settings, at) =>
      Etcd.start({
        name: `m${at + 1}`,
        dataDir: join(directory, `m${at + 1}`),
        listenClientUrls: ['https://127.0.0.1:0'],
        listenPeerUrls: peerUrls.slice(at, at + 1),
        initialAdvertisePeerUrls: peerUrls.slice(at, at + 1),
        initialCluster: peerUrls.map((url, index) => `m${index + 1}=${url}`).join(),
        ...tls,
        trustedCaFile: caFile,
        clientCertAuth: true,
        bcryptCost: 4,
        ...settings(file),
      }),
    ),
  )
  onTestFinished(async () => void (await Promise.all(members.map((member) => member.stop()))))
  const urls = members.map(({ clientUrl }) => clientUrl)
  const [url = ''] = urls
  const tlsOf = ({ cert, key }: Issued) => ({ ca: ca.cert, cert, key })
  const connect = (identity: Issued, options: Partial<ClientOptions> = {}): EtcdClient => {
    const client = new EtcdClient({ endpoints: [url], tls: tlsOf(identity), ...options })
    onTestFinished(() => client.close())
    return client
  }
  const setUp = connect(root)
  for (const name of ['root', 'admin', 'app'])
    await setUp.call(METHODS.userAdd, { name, password: 'pw' })
  await setUp.call(METHODS.roleAdd, { name: 'app' })
  const perm = { permType: 'READWRITE', key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) } as const
  await setUp.call(METHODS.roleGrantPermission, { name: 'app', perm })
  for (const [user, role] of Object.entries({ root: 'root', admin: 'root', app: 'app' }))
    await setUp.call(METHODS.userGrantRole, { user, role })
  await setUp.call(METHODS.authEnable, {})
  await setUp.close()
  // A linearizable read waits until the member has applied these changes.
  for (const endpoint of urls.slice(1)) {
    const client = connect(root, { endpoints: [endpoint] })
    await client.call(METHODS.range, { key: Uint8Array.of(1) })
    await client.close()
  }

  /** Runs `etcdctl` against the first member, with this certificate. */
  const etcdctl = async (identity: Issued, ...words: readonly string[]) => {
    const console = new RecordedConsole()
    const environment = {
      ETCDCTL_ENDPOINTS: url,
      ETCDCTL_CACERT: caFile,
      ETCDCTL_CERT: file(`${identity.serial}.crt`, identity.cert),
      ETCDCTL_KEY: file(`${identity.serial}.key`, identity.key),
    }
    const code = await runEtcdctl(words, { console, environment })
    return { code, stdout: console.stdout, stderr: console.stderr }
  }
  /** Sends one HTTP/1.1 request, by default on a connection of its own. */
  const send = async (identity: Issued, to: string, options: RequestOptions, body?: string) => {
    const sent = request(new URL(to, url), { ...tlsOf(identity), agent: false, ...options })
    const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage]
    return response
  }
  const fetchText = async (...parameters: Parameters<typeof send>): Promise<string> =>
    text(await send(...parameters))
  const certificates = { ca, root, app, browser }
  return { members, urls, ...certificates, file, tlsOf, connect, etcdctl, send, fetchText }
}
