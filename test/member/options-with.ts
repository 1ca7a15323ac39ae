import { RunState } from '../../src/member/run-state.js'

type Plain = string | number | bigint | boolean | null | undefined | Uint8Array
/** A deep partial type: any subset of the fields, and functions that return anything. */
type Part<Whole> = Whole extends Plain
  ? Whole
  : Whole extends (...given: infer Given) => unknown
    ? (...given: Given) => unknown
    : { readonly [Name in keyof Whole]?: Part<Whole[Name]> | undefined }

/** Options for a component of a running member, with only the fields that the test uses. */
export const optionsWith = <Options>(given: Part<NoInfer<Options>>): Options =>
  ({ runState: new RunState(), ...(given as object) }) as Options
