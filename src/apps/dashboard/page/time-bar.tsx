import type { JSX } from 'preact';

/** Width of the drawing, which spans the whole time. */
const WIDTH = 200;

export interface TimeBarProps {
  /** Start of the bar, counted from the start of the whole time. */
  readonly startMs: number;
  readonly durationMs: number;
  readonly wholeMs: number;
  /** CSS class that colours the bar. */
  readonly kind?: string;
}

/** One bar of a waterfall chart. */
export function TimeBar({ startMs, durationMs, wholeMs, kind = '' }: TimeBarProps): JSX.Element {
  const scale = (ms: number): number => (ms / Math.max(1, wholeMs)) * (WIDTH - 1);
  return (
    <svg class={`bar ${kind}`} viewBox={`0 0 ${WIDTH} 10`} preserveAspectRatio="none" aria-hidden="true">
      <rect x={scale(startMs)} width={Math.max(1, scale(durationMs))} height="10" />
    </svg>
  );
}
