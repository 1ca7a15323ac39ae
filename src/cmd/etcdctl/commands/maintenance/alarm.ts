import type { Command } from '../../../../cli/command.js'
import { badArguments } from '../../../../cli/command-failure.js'
import { fieldLine } from '../../../../cli/printable.js'
import { METHODS } from '../../../../client/methods.js'
import { AlarmRequest, AlarmResponse } from '../../../../wire/rpc.js'
import { headerFields, idLine } from '../../output/fields.js'
import { messageOutput } from '../../output/message.js'
import type { Run, Session } from '../../session/session.js'

function print(session: Session, response: AlarmResponse): void {
  const { header, alarms } = response
  session.print(
    messageOutput(AlarmResponse, response, {
      simple: () =>
        alarms.map(({ memberID, alarm }) => `memberID:${memberID} alarm:${alarm}\n`).join(''),
      fields: (isHex) =>
        headerFields(header, isHex) +
        alarms
          .map(
            ({ memberID, alarm }) =>
              `${idLine('MemberID', memberID, isHex)}${fieldLine('AlarmType', alarm)}\n`,
          )
          .join(''),
    }),
  )
}

async function list(session: Session): Promise<void> {
  if (session.args.length > 0) throw badArguments('alarm list command accepts no arguments')
  print(session, await session.call(METHODS.alarm, AlarmRequest.create({})))
}

/** Deactivates all active alarms, one at a time. */
async function disarm(session: Session): Promise<void> {
  if (session.args.length > 0) throw badArguments('alarm disarm command accepts no arguments')
  const { alarms } = await session.call(METHODS.alarm, AlarmRequest.create({}))
  const disarmed: AlarmResponse['alarms'][number][] = []
  for (const { memberID, alarm } of alarms) {
    const request = AlarmRequest.create({ action: 'DEACTIVATE', memberID, alarm })
    disarmed.push(...(await session.call(METHODS.alarm, request)).alarms)
  }
  print(session, AlarmResponse.create({ alarms: disarmed }))
}

export const alarmCommand: Command<Run> = {
  use: 'alarm <subcommand>',
  short: 'Alarm related commands. Use `etcdctl alarm --help` to see subcommands',
  long: 'Alarm related commands',
  commands: [
    { use: 'disarm', short: 'Disarms all alarms', run: disarm },
    { use: 'list', short: 'Lists all alarms', run: list },
  ],
}
