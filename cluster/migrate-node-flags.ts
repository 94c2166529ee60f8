const LIMIT_FLAG = '--limit';

/**
 * Returns saved flags without the limits that no node accepts: it drops `stateChangesMax`, and renames `newsDelayMs` to
 * `commitNoticeDelayMs` unless the flags set that too.
 */
export function migrateNodeFlags(flags: readonly string[]): readonly string[] {
  if (!flags.some((flag) => /\b(?:newsDelayMs|stateChangesMax)=/.test(flag))) return flags;
  const hasNoticeDelay = flags.some((flag) => flag.includes('commitNoticeDelayMs='));
  const dropped = hasNoticeDelay ? /^(?:stateChangesMax|newsDelayMs)=/ : /^stateChangesMax=/;
  return flags.flatMap((word, at) => {
    if (word === LIMIT_FLAG) return [];
    const flag = flags[at - 1] === LIMIT_FLAG ? `${LIMIT_FLAG}=${word}` : word;
    if (!flag.startsWith(`${LIMIT_FLAG}=`)) return flag;
    const limits = flag
      .slice(LIMIT_FLAG.length + 1)
      .split(',')
      .map((limit) => limit.trim())
      .filter((limit) => !dropped.test(limit))
      .map((limit) => limit.replace(/^newsDelayMs=/, 'commitNoticeDelayMs='));
    return limits.length === 0 ? [] : `${LIMIT_FLAG}=${limits.join(',')}`;
  });
}
