// Goal: the editor picks the right language and reports the line of a syntax error. Method: short valid and invalid values.
import { expect, test } from 'vitest'
import { editorLanguageOf } from '../../../../console/data/values/editor-language.js'
import { syntaxProblem } from '../../../../console/editor/syntax-problem.js'

test.each([
  ['a', '{"a": 1}', 'json'],
  ['a', '{"a": 1,', 'json'],
  ['a', '8080', 'text'],
  ['a', '[server]\nport = 80\n', 'text'],
  ['a', 'name: web\nport: 80\n', 'yaml'],
  ['app.yml', 'name: web', 'yaml'],
])('%s with %j is edited as %s', (key, text, language) => {
  expect(editorLanguageOf(key, text)).toBe(language)
})

test.each([
  ['json', '{\n"a": 1\n}', undefined],
  ['json', '{\n"a": 1,\n}', 3],
  ['json', '', 1],
  ['yaml', 'a: 1\n---\na: !Ref b\n', undefined],
  ['yaml', '', undefined],
  ['yaml', 'a: 1\nb: 2\na: 3\n', 3],
  ['yaml', 'a:\n\tb: 1\n', 2],
  ['text', '{', undefined],
] as const)('%s %j has its first error in line %s', (language, text, line) => {
  expect(syntaxProblem(language, text)?.line).toBe(line)
})
