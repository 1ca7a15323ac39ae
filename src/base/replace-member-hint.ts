/** The recovery hint for a member with corrupt data files. */
export const REPLACE_MEMBER_HINT =
  'replace this member (member remove, then member add with an empty data directory)'
