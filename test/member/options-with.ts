import { RunState } from '../../src/member/run-state.js'

type Plain = string | number | bigint | boolean | null | undefined | Uint8Array
/** As much of something as a test needs: any of its fields, and functions that return anything. */
type Part<Whole> = Whole extends Plain
  ? Whole
  : Whole extends (...given: infer Given) => unknown
    ? (...given: Given) => unknown
    : { readonly [Name in keyof Whole]?: Part<Whole[Name]> | undefined }

/** Options for a part under test: only those that the test uses, of a member that is running. */
export const optionsWith = <Options>(given: Part<NoInfer<Options>>): Options =>
  ({ runState: new RunState(), ...(given as object) }) as Options
