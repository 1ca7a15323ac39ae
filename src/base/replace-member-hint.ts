/** The recovery hint for a member with corrupt data files. */
export const REPLACE_MEMBER_HINT =
  'replace this member (set its data directory aside, then use --join, or member remove and member add)'
