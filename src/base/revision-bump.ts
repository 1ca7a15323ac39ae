/** The `--bump-revision` of the runbooks, which every suggested command repeats. */
export const ADVISED_REVISION_BUMP = '1000000000'
