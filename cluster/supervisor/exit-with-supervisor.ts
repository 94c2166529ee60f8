/** Environment variable that `kvorum up` sets for the processes that it supervises. */
export const SUPERVISED_VARIABLE = 'KVORUM_KEPT';

/**
 * Whether `kvorum up` has started this process. An IPC channel alone does not show that, since process managers such as
 * pm2 open one too.
 */
export const IS_SUPERVISED: boolean =
  process.env[SUPERVISED_VARIABLE] !== undefined && process.channel !== undefined;

/** Shuts down gracefully if the parent `kvorum up` has died, so that this process releases its ports and directories. */
export function exitWithSupervisor(): void {
  // A program that `kvorum run` starts must not inherit the variable.
  delete process.env[SUPERVISED_VARIABLE];
  if (!IS_SUPERVISED) return;
  process.channel?.unref();
  process.on('disconnect', () => process.kill(process.pid, 'SIGTERM'));
}
