/** Each side's etcdctl, with the same kind of member. Its output goes through a pipe. */
import { createCertificates, mutualTlsFlags } from '../../lib/certificates.mjs'
import {
  countIn,
  expectEqual,
  expectIn,
  expectKeys,
  firstBelow,
  readValue,
  retry,
} from '../checks.mjs'
import { kill, urlOf } from '../trial.mjs'

/** The flags of a format, and a text that its output has once for each key. */
const LIST_FORMATS = [
  ['-w simple', 'k/'],
  ['--keys-only', 'k/'],
  ['-w json', '"key"'],
  ['-w fields', '"Key"'],
  ['-w protobuf', 'k/0'],
  ['--hex', '\\x6b\\x2f'],
]
const WATCH_FORMATS = [
  ['-w simple', 'PUT'],
  ['-w json', '"kv"'],
]
/** load/prepare.go puts this byte 30 times into each binary value. */
const BINARY_BYTE = '\xe5'

/** Reads the output of a command until it has contained the text `count` times. */
async function awaitOutput({ child, failure }, text, count) {
  let [received, tail] = [0, Buffer.alloc(0)]
  for await (const chunk of child.stdout) {
    const bytes = Buffer.concat([tail, chunk])
    received += countIn(bytes, text)
    if (received >= count) return expectEqual(`occurrences of ${text}`, received, count)
    tail = bytes.subarray(1 - text.length)
  }
  throw failure()
}

class Etcdctl {
  constructor(trial, ...flags) {
    this.trial = trial
    this.flags = flags
  }

  #commandOf(line) {
    return [this.trial.program('etcdctl'), [...this.flags, ...line.split(' ')]]
  }

  run(line, input) {
    return this.trial.execute(...this.#commandOf(line), { input })
  }

  start(line) {
    return this.trial.spawn(...this.#commandOf(line))
  }
}

async function smallCommandRows(trial, member, plain, secure) {
  const { key, value } = await firstBelow(member, 'k/')
  const commands = [
    { title: 'get', line: `get ${key}`, output: value },
    { title: 'put', line: `put small ${value}`, output: 'OK' },
    { title: 'endpoint status', line: 'endpoint status -w table', output: urlOf(member) },
    { title: 'txn', line: 'txn', input: `\nput small ${value}\n\n\n`, output: 'SUCCESS' },
    { title: 'lock', line: 'lock name echo locked', output: 'locked' },
    { title: 'get with mutual TLS', line: `get ${key}`, output: value, etcdctl: secure },
  ]
  // The first run loads the program from the disk.
  await plain.run('get none')
  for (const { title, line, input, output, etcdctl = plain } of commands)
    await trial.row(`10 times ${title}`, async () => {
      for (let runs = 0; runs < trial.scaled(10); runs++)
        expectIn(await etcdctl.run(line, input), output)
    })
  const large = await readValue(member, 'large')
  await trial.row('put 1 MB', async () => expectIn(await plain.run('put copy', large), 'OK'))
}

async function largeOutputRows(trial, etcdctl) {
  const keys = trial.scaled(100_000)
  const list = (words) => etcdctl.run(`get --command-timeout=10m --prefix ${words}`)
  for (const [flags, text] of LIST_FORMATS)
    await trial.row(`get 100k ${flags}`, async () =>
      expectIn(await list(`k/ ${flags}`), text, keys),
    )
  await trial.row('get 10k binary values of 3 KB', async () =>
    expectIn(await list('binary/'), BINARY_BYTE, 30 * trial.scaled(10_000)),
  )
  for (const [flags, text] of WATCH_FORMATS)
    await trial.row(`watch 100k ${flags}`, async () => {
      const watch = etcdctl.start(`watch --prefix k/ --rev=1 ${flags}`)
      await awaitOutput(watch, text, keys)
      await kill(watch.child)
    })
}

export async function etcdctlRows(trial) {
  const tls = createCertificates()
  const member = await trial.startUpstream({ tls, flags: mutualTlsFlags(tls) })
  await trial.load('etcdctl-data', member)
  const plain = new Etcdctl(trial, `--endpoints=${urlOf(member)}`)
  const secure = new Etcdctl(
    trial,
    `--endpoints=https://127.0.0.1:${member.tlsPort}`,
    `--cacert=${tls.ca}`,
    `--cert=${tls.cert}`,
    `--key=${tls.key}`,
  )
  await smallCommandRows(trial, member, plain, secure)
  await largeOutputRows(trial, plain)

  const destination = await trial.startUpstream()
  await trial.row('make-mirror, 2k keys', async () => {
    const { child } = plain.start(`make-mirror --prefix=mirrored/ ${urlOf(destination)}`)
    await retry(() => expectKeys(destination, 'mirrored/', trial.scaled(2000)))
    await kill(child)
  })
}
