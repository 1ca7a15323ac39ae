// Goal: keys and values stay inert text in the files that the console saves. Method: fixed cases
// that spreadsheets and file systems would interpret.
import { expect, test } from 'vitest'
import { fileNameOf, sanitizeFileName } from '../../../console/data/file-name.js'
import { csvLine } from '../../../src/key-restore/files/csv.js'

test('CSV cells are quoted, and formulas are escaped', () => {
  expect(csvLine('a', 'b "c", d', 'two\nlines')).toBe('a,"b ""c"", d","two\nlines"\r\n')
  const formulas = ['=HYPERLINK("x")', '+1', '-1', '@SUM(A1)', '\t=1', '\r=1']
  expect(csvLine(...formulas)).toBe(`"'=HYPERLINK(""x"")",'+1,'-1,'@SUM(A1),'\t=1,"'\r=1"\r\n`)
})

test('a file name has no directory, leading dot or special characters', () => {
  expect(fileNameOf('/app/config.json')).toBe('config.json')
  expect(fileNameOf('/app/')).toBe('app')
  expect(fileNameOf('a/..')).toBe('value')
  expect(fileNameOf('.bashrc')).toBe('bashrc')
  expect(fileNameOf('a\xff"<b>')).toBe('xff__b_')
  expect(sanitizeFileName('../../m1')).toBe('_.._m1')
})
