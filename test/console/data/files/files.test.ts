// Goal: keys and values stay text in the files that the console saves. Method: fixed cases, with what spreadsheets and file
// systems take for something else.
import { expect, test } from 'vitest'
import { csvLine } from '../../../../console/data/files/csv.js'
import { fileNameOf, sanitizeFileName } from '../../../../console/data/files/file-name.js'

test('a cell is quoted, and no formula', () => {
  expect(csvLine('a', 'b "c", d', 'two\nlines')).toBe('a,"b ""c"", d","two\nlines"\r\n')
  const formulas = ['=HYPERLINK("x")', '+1', '-1', '@SUM(A1)', '\t=1', '\r=1']
  expect(csvLine(...formulas)).toBe(`"'=HYPERLINK(""x"")",'+1,'-1,'@SUM(A1),'\t=1,"'\r=1"\r\n`)
})

test('the name of a file has no folder and hides nothing', () => {
  expect(fileNameOf('/app/config.json')).toBe('config.json')
  expect(fileNameOf('/app/')).toBe('app')
  expect(fileNameOf('a/..')).toBe('value')
  expect(fileNameOf('.bashrc')).toBe('bashrc')
  expect(fileNameOf('a\xff"<b>')).toBe('xff__b_')
  expect(sanitizeFileName('../../m1')).toBe('_.._m1')
})
