import { randomBytes } from 'node:crypto'
import { goDuration } from '../../../../base/format/go-duration.js'
import { shellWord } from '../../../../base/format/shell-word.js'
import { visibleJson } from '../../../../base/format/visible-text.js'
import type { Command } from '../../../../cli/command.js'
import { badArguments, CommandFailure } from '../../../../cli/command-failure.js'
import { durationFlag } from '../../../../cli/flag.js'
import { ClientError } from '../../../../client/client-error.js'
import { METHODS } from '../../../../client/methods.js'
import { inviteToken, inviteUser, isOfExpiredInvite } from '../../../../core/auth/invite.js'
import { STATUS } from '../../../../net/grpc/status.js'
import { AuthUserAddRequest } from '../../../../wire/rpc.js'
import type { Run, Session } from '../../session/session.js'

/** Maximum length of the member name, because the whole invite is stored as one user name. */
const NAME_LENGTH_MAX = 256
const DAY_MS = 86_400_000
/** Maximum validity, because anyone who obtains an invite can join the cluster. */
const TTL_MS_MAX = 30 * DAY_MS

function memberName({ args }: Session): string {
  const [name = '', ...more] = args
  if (more.length > 0) throw badArguments('too many arguments: an invite is for one member')
  if (name.length > NAME_LENGTH_MAX)
    throw badArguments(`the member name is longer than ${NAME_LENGTH_MAX} characters`)
  return name
}

function ttlMs({ flags }: Session): number {
  const given = flags.number('ttl')
  if (given >= 1000 && given <= TTL_MS_MAX) return given
  throw badArguments(`--ttl must be between 1s and ${goDuration(TTL_MS_MAX)}`)
}

/** An invite is only useful if authentication is enabled. etcd 3.4 has no AuthStatus call. */
async function assertNeeded(session: Session): Promise<void> {
  const client = await session.client()
  const timeoutMs = session.flags.number('command-timeout')
  const status = client.call(METHODS.authStatus, {}, { timeoutMs }).catch((error: unknown) => {
    if (ClientError.from(error).status === STATUS.UNIMPLEMENTED) return { enabled: true }
    throw session.failureOf(error)
  })
  if ((await status).enabled) return
  throw new CommandFailure(
    'authentication is disabled, so a new member needs no invite: start it with etcd --join',
  )
}

/** Deletes invites that expired unused. */
async function removeExpired(session: Session): Promise<void> {
  const { users } = await session.call(METHODS.userList, {})
  const nowSeconds = Date.now() / 1000
  for (const name of users) {
    if (isOfExpiredInvite(name, nowSeconds)) await session.call(METHODS.userDelete, { name })
  }
}

async function invite(session: Session): Promise<void> {
  const name = memberName(session)
  const validMs = ttlMs(session)
  await assertNeeded(session)
  await removeExpired(session)
  const expiresAtSeconds = Math.floor((Date.now() + validMs) / 1000)
  const id = randomBytes(6).toString('hex')
  const user = inviteUser({ id, expiresAtSeconds, memberName: name })
  const password = randomBytes(24).toString('hex')
  const options = { noPassword: false }
  await session.call(METHODS.userAdd, AuthUserAddRequest.create({ name: user, password, options }))
  const token = inviteToken({ user, password })
  const expires = new Date(expiresAtSeconds * 1000).toISOString().replace('.000', '')
  session.print({
    simple: () => `${token}\n`,
    json: () => `${visibleJson({ token, member: name, expires })}\n`,
  })
  if (session.format !== 'simple') return
  const whom = name === '' ? 'one new member' : `the member ${shellWord(name)}`
  const nameFlag = name === '' ? '' : `--name ${shellWord(name)} `
  const start = `etcd ${nameFlag}--join URL --join-token TOKEN`
  session.console.err(
    `The token admits ${whom}, once, until ${expires}. It is not shown again.\n` +
      `Start the member with: ${start}\n`,
  )
}

export const memberInviteCommand: Command<Run> = {
  use: 'invite [memberName] [options]',
  short: 'Creates a single-use token that lets a new member join',
  long:
    'Creates a single-use token for adding a member with:\n' +
    'etcd --join URL --join-token TOKEN\n' +
    'A token is needed when authentication is enabled. With a name, it only admits the member\n' +
    'of that name, which may replace a lost member.\n',
  flags: [durationFlag('ttl', 'how long the token is valid', '1h')],
  run: invite,
}
