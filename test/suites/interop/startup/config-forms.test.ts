// Goal: a member starts with the configurations that distributions and samples provide. Method:
// start each on free ports with generated certificates, and wait until it is healthy.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { get as getPlain } from 'node:http'
import { get as getSecure } from 'node:https'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type ConfigForm, configForms } from '../../../config/config-forms.js'
import { sampledThird } from '../../../support/sampled.js'
import { Authority, type CertificateFiles } from '../support/certificates.js'
import { temporaryDirectory } from '../support/cluster.js'
import { endingOf, OURS, spawnLogged } from '../support/member-process.js'
import { freePort } from '../support/ports.js'
import { describeWith } from '../support/requirements.js'
import { untilReady } from '../support/until.js'

const names = configForms({
  directory: '',
  client: '',
  peer: '',
  metrics: '',
  pages: '',
  caFile: '',
  certFile: '',
  keyFile: '',
}).map(({ name }) => name)

describeWith(['daemon'], 'a member starts with the settings of', () => {
  let directory = ''
  let caFile = ''
  let files: CertificateFiles

  beforeAll(async () => {
    directory = temporaryDirectory('config-forms')
    const authority = await Authority.create(directory)
    caFile = authority.caFile
    files = await authority.issue('member')
  })
  afterAll(() => rmSync(directory, { recursive: true, force: true }))

  function health(form: ConfigForm, address: string): Promise<string> {
    const read = (file: string): Buffer => readFileSync(file)
    const tls = { ca: read(caFile), cert: read(files.certFile), key: read(files.keyFile) }
    return new Promise((resolve, reject) => {
      const onResponse = (response: import('node:http').IncomingMessage): void => {
        let text = ''
        response.on('data', (chunk) => {
          text += chunk
        })
        response.on('end', () => resolve(text))
      }
      const request = form.isSecure
        ? getSecure(`https://${address}/health`, { ...tls, agent: false }, onResponse)
        : getPlain(`http://${address}/health`, { agent: false }, onResponse)
      request.on('error', reject)
    })
  }

  test.each(sampledThird(names))('%s', async (name) => {
    const own = join(directory, name.replace(/\W/g, '-'))
    mkdirSync(own)
    const at = async (): Promise<string> => `127.0.0.1:${await freePort()}`
    const place = {
      directory: own,
      caFile,
      ...files,
      client: await at(),
      peer: await at(),
      metrics: await at(),
      pages: await at(),
    }
    const form = configForms(place).find((one) => one.name === name)
    if (form === undefined) throw new Error('the names are those of the forms')
    const { flags = [], environment = {}, yaml } = form
    const file = join(own, 'etcd.yml')
    if (yaml !== undefined) writeFileSync(file, yaml)
    const log = join(own, 'log')
    const args = [...(yaml === undefined ? [] : [`--config-file=${file}`]), ...flags]
    const member = spawnLogged([...OURS, ...args], { log, cwd: own, environment })
    try {
      const address = form.hasPagesApart === true ? place.pages : place.client
      const isHealthy = async (): Promise<boolean> => {
        if (member.exitCode !== null) return true
        return (await health(form, address)).includes('true')
      }
      await untilReady('a healthy member', isHealthy, 60_000)
      expect(member.exitCode, readFileSync(log, 'utf8').slice(-2000)).toBe(null)
    } finally {
      member.kill('SIGTERM')
      await endingOf(member)
    }
  })
})
