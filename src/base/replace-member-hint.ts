/** The recovery hint for a member with corrupt data files. */
export const REPLACE_MEMBER_HINT =
  'replace this member (empty data directory and --join, or member remove and member add)'
