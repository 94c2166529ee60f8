import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { PlayClock } from '../play-protocol.ts';
import type { Send } from './send-play-command.ts';

export interface TimeBarProps {
  readonly clock: PlayClock;
  readonly nowMs: number;
  readonly send: Send;
}

const SPEEDS = [0.05, 0.1, 0.25, 0.5, 1, 2, 5, 10];
/** The slider's range grows in steps of this many ms, so that its thumb visibly moves. */
const GROWTH_MS = 20_000;

/** Controls for playing, pausing and rewinding time. */
export function TimeBar({ clock, nowMs, send }: TimeBarProps): JSX.Element {
  const { isPlaying, speed, furthestMs } = clock;
  const [wantedMs, go] = useLatest((toMs) => send({ kind: 'go', toMs }));
  const change = (faster: boolean): void => {
    const next = faster ? SPEEDS.find((each) => each > speed) : SPEEDS.findLast((each) => each < speed);
    if (next !== undefined) void send({ kind: 'speed', speed: next });
  };
  return (
    <section class="time" aria-label="Time">
      <button type="button" class="main" onClick={() => void send({ kind: isPlaying ? 'stop' : 'play' })}>
        {isPlaying ? 'Stop time' : 'Play'}
      </button>
      <button type="button" onClick={() => void send({ kind: 'step' })}>
        Step
      </button>
      <span class="speed">
        <button type="button" disabled={speed <= (SPEEDS[0] ?? 0)} onClick={() => change(false)}>
          Slower
        </button>
        <output aria-label="Speed">{speed}×</output>
        <button type="button" disabled={speed >= (SPEEDS.at(-1) ?? 0)} onClick={() => change(true)}>
          Faster
        </button>
      </span>
      <label class="slider">
        <span class="number">{(nowMs / 1_000).toFixed(2)} s</span>
        <input
          type="range"
          aria-label="Time in the run"
          aria-valuetext={`${(nowMs / 1_000).toFixed(1)} seconds`}
          min="0"
          max={Math.ceil((Math.max(furthestMs, nowMs) + 1) / GROWTH_MS) * GROWTH_MS}
          step="100"
          value={wantedMs ?? nowMs}
          onInput={({ currentTarget }) => go(Number(currentTarget.value))}
        />
      </label>
    </section>
  );
}

/**
 * Coalesces calls to `apply`, so that a slider does not pile up commands: while one call runs, only the latest new
 * value is kept for the next call. Also returns that value, so that the slider does not jump back during a drag.
 */
function useLatest(
  apply: (value: number) => Promise<unknown>,
): readonly [requested: number | undefined, request: (value: number) => void] {
  const [displayed, setDisplayed] = useState<number>();
  const pending = useRef<number | undefined>(undefined);
  const isApplying = useRef(false);
  const drain = async (): Promise<void> => {
    isApplying.current = true;
    for (let next = pending.current; next !== undefined; next = pending.current) {
      pending.current = undefined;
      await apply(next);
    }
    isApplying.current = false;
    setDisplayed(undefined);
  };
  const request = (value: number): void => {
    pending.current = value;
    setDisplayed(value);
    if (!isApplying.current) void drain();
  };
  return [displayed, request];
}
