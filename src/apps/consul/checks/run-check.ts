import { CHECK_OUTPUT_LENGTH_MAX } from '../../../core/machine/features/registry/registry-limits.ts';
import { StoreError } from '../../../lib/base/errors.ts';
import { Subprocess } from '../../../lib/process/subprocess.ts';
import type { CheckWork } from './check-definition.ts';
import { checkGrpc } from './grpc-check.ts';
import { checkHttp } from './http-check.ts';
import { failed, outcome, type Outcome } from './outcome.ts';
import type { ReachableTargets } from './reachable-targets.ts';
import { checkTcp } from './socket-check.ts';

/** The kinds of checks that the agent runs itself. */
export type ActiveWork = Exclude<CheckWork, { readonly kind: 'ttl' | 'told' }>;

export interface CheckRules {
  readonly targets: ReachableTargets;
  /** Whether script checks are allowed. If so, any caller that can register a service can run any command. */
  readonly runsScripts: boolean;
}

/** Runs a check once, within its timeout. Never throws. */
export async function runCheck(
  work: ActiveWork,
  timeoutMs: number,
  { targets }: CheckRules,
  stopped: AbortSignal,
): Promise<Outcome> {
  const over = new AbortController();
  const end = (): void => over.abort(new StoreError('ABORTED', 'the check was cancelled'));
  const timer = setTimeout(() => over.abort(new Error(`no response within ${timeoutMs} ms`)), timeoutMs);
  stopped.addEventListener('abort', end, { once: true });
  try {
    return await tryOnce(work, targets, over.signal);
  } catch (error) {
    return over.signal.aborted ? outcome('critical', (over.signal.reason as Error).message) : failed(error);
  } finally {
    clearTimeout(timer);
    stopped.removeEventListener('abort', end);
  }
}

function tryOnce(work: ActiveWork, targets: ReachableTargets, signal: AbortSignal): Promise<Outcome> {
  switch (work.kind) {
    case 'http':
      return checkHttp(work, targets, signal);
    case 'tcp':
      return checkTcp(work.target, work.tls, targets, signal);
    case 'grpc':
      return checkGrpc(work, targets, signal);
    case 'script':
      return checkScript(work.args, signal);
    default:
      return work satisfies never;
  }
}

/** Runs a script check: exit code 0 passes, 1 warns, and everything else is critical. */
async function checkScript(args: readonly string[], signal: AbortSignal): Promise<Outcome> {
  const script = new Subprocess(args, { stdio: ['ignore', 'pipe', 'pipe'], detached: true });
  let text = '';
  script.onOutput((part) => {
    if (text.length <= CHECK_OUTPUT_LENGTH_MAX) text += part;
  });
  const [status] = await script.wait(signal);
  signal.throwIfAborted();
  return outcome(status === 0 ? 'passing' : status === 1 ? 'warning' : 'critical', text);
}
