// Goal: the manual's configuration file is valid. Method: unknown keys are ignored, so the result is
// compared with that of the same settings as flags.
import { expect, test } from 'vitest'
import { configurationDocument } from '../../tools/generate/config-docs.js'
import { configOf, given, givenYaml } from '../config/given.js'

test('the example file has the effect of its flags', () => {
  const [, yaml = ''] = /^```yaml\n(.*?)^```/ms.exec(configurationDocument()) ?? []
  const flags = [...yaml.matchAll(/([\w-]+): (.+)/g)].map(([, key, value]) => `--${key}=${value}`)
  expect(flags).toContain('--name=m1')
  expect(configOf(givenYaml(yaml))).toEqual(configOf(given(flags)))
})
