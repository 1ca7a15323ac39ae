import { failureText } from '../../../base/failure-text.js'
import { badArguments, CommandFailure } from '../../../cli/command-failure.js'
import type { Console } from '../../../cli/console.js'
import { withoutByteOrderMark } from '../../../platform/fs/text-file.js'

const ENTER = new Set(['\r', '\n'])
const BACKSPACE = new Set(['\b', '\x7f'])
const CLEAR_LINE = '\x15'
const END_OF_INPUT = '\x04'
const INTERRUPT = '\x03'

/** Prompts for a password without echo. Without a terminal, reads a line from standard input. */
export async function askPassword(console: Console, prompt: string): Promise<string> {
  const isTyped = process.stdin.isTTY === true
  // Disable echo before the prompt: input may arrive as soon as the prompt appears.
  if (isTyped) process.stdin.setRawMode(true)
  console.out(prompt)
  const answer = isTyped ? await readWithoutEcho() : await readPiped(console)
  console.out('\n')
  if (answer === undefined) throw new CommandFailure('EOF')
  return answer.replace(/\r?\n$/, '')
}

/** The input may be a saved file, with a byte order mark or without a final line end. */
async function readPiped(console: Console): Promise<string | undefined> {
  const line = (await console.readLine()) ?? (await console.readAll())
  return line === '' ? undefined : withoutByteOrderMark(line)
}

/** Reads a new password from standard input: the whole first line, including its spaces. */
export async function readNewPassword(console: Console): Promise<string> {
  const password = ((await readPiped(console)) ?? '').replace(/\r?\n?$/, '')
  if (password.trim() === '')
    throw badArguments(
      'empty password: put it on the first line of standard input, or add a user that has only a ' +
        'certificate with "user add --no-password"',
    )
  if (password.includes('\0'))
    throw badArguments('the password contains a zero byte: save its file as UTF-8, not UTF-16')
  return password
}

function readWithoutEcho(): Promise<string | undefined> {
  const { stdin } = process
  stdin.setEncoding('utf8').resume()
  return new Promise((resolve) => {
    let typed = ''
    const stop = () => stdin.off('data', onData).pause().setRawMode(false)
    const finish = (answer: string | undefined): void => {
      stop()
      resolve(answer)
    }
    const onData = (characters: string): void => {
      for (const character of characters) {
        if (ENTER.has(character) || character === END_OF_INPUT) {
          finish(character === END_OF_INPUT && typed === '' ? undefined : typed)
          return
        }
        if (character === INTERRUPT) {
          stop()
          // Raw mode suppresses SIGINT, so raise it here. It stops the program, or the current
          // command in `etcdctl shell`.
          process.kill(process.pid, 'SIGINT')
          return
        }
        if (BACKSPACE.has(character)) typed = [...typed].slice(0, -1).join('')
        else if (character === CLEAR_LINE) typed = ''
        else typed += character
      }
    }
    stdin.on('data', onData)
  })
}

/** Asks for a new password, twice. */
export async function askNewPassword(console: Console, name: string): Promise<string> {
  const ask = async (prompt: string): Promise<string> => {
    try {
      return await askPassword(console, prompt)
    } catch (error) {
      throw badArguments(`failed to ask password: ${failureText(error)}`)
    }
  }
  const first = await ask(`Password of ${name}: `)
  if (first === '') throw badArguments('empty password')
  const second = await ask(`Type password of ${name} again for confirmation: `)
  if (first !== second) throw badArguments('given passwords are different')
  return first
}
