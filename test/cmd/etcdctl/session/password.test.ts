// Goal: a password file gives the password that its author sees. Method: standard input as editors
// and shells write it.
import { expect, test } from 'vitest'
import { readNewPassword } from '../../../../src/cmd/etcdctl/session/password.js'
import { RecordedConsole } from '../recorded-console.js'

const read = (input: string): Promise<string> => readNewPassword(new RecordedConsole(input))

test.each(['', '\n', '\r\n', '\r', '\nsecond line\n'])('the line may end in %j', async (end) => {
  for (const start of ['', '\ufeff'])
    expect(await read(`${start} my pass\tphrase ${end}`)).toBe(' my pass\tphrase ')
})

test.each(['', '\n', '\ufeff', '\ufeff\r\n', ' \n', '\nlate\n'])('%j is empty', async (input) => {
  await expect(read(input)).rejects.toThrow('empty password')
})

test('UTF-16 is rejected', async () => {
  await expect(read(Buffer.from('\ufeffpw\r\n', 'utf16le').toString())).rejects.toThrow('UTF-16')
})
