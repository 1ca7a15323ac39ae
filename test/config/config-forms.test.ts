// Goal: common etcd configurations start this server with at most one warning. Method: parse the
// settings of distributions and samples; the interop suite starts a member with each.
import { expect, test } from 'vitest'
import { configForms } from './config-forms.js'
import { given } from './given.js'

const forms = configForms({
  directory: '/var/lib/etcd',
  client: '127.0.0.1:1',
  peer: '127.0.0.1:2',
  metrics: '127.0.0.1:3',
  pages: '127.0.0.1:4',
  caFile: 'ca.pem',
  certFile: 'cert.pem',
  keyFile: 'key.pem',
})

test.each(forms)('$name', ({ flags = [], environment, yaml }) => {
  const file = yaml === undefined ? [] : ['--config-file=c.yml']
  const outcome = given([...file, ...flags], environment, { 'c.yml': yaml ?? '' })
  expect(outcome).toMatchObject({ kind: 'run' })
  const notices = outcome.kind === 'run' ? outcome.notices : []
  const warnings = notices.filter(({ level }) => level !== 'info')
  expect(warnings.map(({ message }) => message).slice(1)).toEqual([])
})
