import { chartFrame, LEFT, type LegendEntry, TOP } from './chart-frame.ts';

const WIDTH = 720;
const HEIGHT = 480;
const RIGHT = WIDTH - 30;
const BOTTOM = HEIGHT - 100;

export interface ChartLine extends LegendEntry {
  readonly points: readonly (readonly [x: number, y: number])[];
  /** Whether the line is wide, so that it stays visible beneath other lines. */
  readonly wide?: boolean;
}

/** An axis from 0 to its last tick mark. */
export interface ChartAxis {
  readonly title: string;
  readonly ticks: readonly number[];
}

/** Draws lines as SVG, on linear scales. Later lines cover earlier ones. */
export function lineChart(title: string, x: ChartAxis, y: ChartAxis, lines: readonly ChartLine[]): string {
  const across = (value: number): number => LEFT + (value / (x.ticks.at(-1) ?? 1)) * (RIGHT - LEFT);
  const up = (value: number): number => BOTTOM - (value / (y.ticks.at(-1) ?? 1)) * (BOTTOM - TOP);
  const middleX = (LEFT + RIGHT) / 2;
  const middleY = (TOP + BOTTOM) / 2;
  return chartFrame({ title, width: WIDTH, height: HEIGHT, legend: lines }, [
    ...y.ticks.map((tick) => gridLine([LEFT, up(tick)], [RIGHT, up(tick)])),
    ...y.ticks.map((tick) => `<text x="${LEFT - 8}" y="${up(tick) + 4}" text-anchor="end">${tick}</text>`),
    ...x.ticks.map((tick) => gridLine([across(tick), TOP], [across(tick), BOTTOM])),
    ...x.ticks.map(
      (tick) => `<text x="${across(tick)}" y="${BOTTOM + 18}" text-anchor="middle">${tick}</text>`,
    ),
    `<text x="${middleX}" y="${BOTTOM + 42}" text-anchor="middle">${x.title}</text>`,
    `<text x="34" y="${middleY}" text-anchor="middle" transform="rotate(-90 34 ${middleY})">${y.title}</text>`,
    ...lines.map(({ points, colour, wide = false }) => {
      const path = points.map((point) => `${across(point[0])},${up(point[1])}`).join(' ');
      return `<polyline points="${path}" fill="none" stroke="${colour}" stroke-width="${wide ? 9 : 2.5}"/>`;
    }),
  ]);
}

function gridLine([x1, y1]: readonly [number, number], [x2, y2]: readonly [number, number]): string {
  return `<line x1="${x1}" y1="${y1}" x2="${x2}" y2="${y2}" stroke="#ddd"/>`;
}
