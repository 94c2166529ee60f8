const COLOURS = ['#2563eb', '#f59e0b', '#10b981', '#ef4444', '#8b5cf6', '#0891b2', '#84cc16', '#db2777'];
const LEGEND_MIN = 150;
const CHARACTER = 7;
const LEGEND_GAP = 40;

/** Left edge of a chart's plot area. The axis labels are further left. */
export const LEFT = 90;
/** Top edge of a chart's plot area, below the title. */
export const TOP = 50;

export interface LegendEntry {
  readonly name: string;
  readonly colour: string;
}

export interface ChartFrame {
  readonly title: string;
  readonly width: number;
  readonly height: number;
  readonly legend: readonly LegendEntry[];
}

/** Draws a chart as SVG: its title, then its parts, and a legend at the bottom. */
export function chartFrame(
  { title, width, height, legend }: ChartFrame,
  elements: readonly string[],
): string {
  const starts = legend.map((_, at) => LEFT + legendWidth(legend.slice(0, at)));
  const entries = legend.map(({ name, colour }, at) => {
    const x = starts[at] ?? LEFT;
    const y = height - 18;
    return `<rect x="${x}" y="${y - 10}" width="12" height="12" fill="${colour}"/><text x="${x + 18}" y="${y}">${name}</text>`;
  });
  const style = 'font-family="system-ui, sans-serif" font-size="12"';
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" ${style}>
<rect width="100%" height="100%" fill="white"/>
<text x="${LEFT}" y="24" font-size="16" font-weight="bold">${title}</text>
${[...elements, ...entries].join('\n')}
</svg>
`;
}

/** Returns the colour of a chart's subject by its position. */
export function colourOf(at: number): string {
  return COLOURS[at % COLOURS.length] ?? 'gray';
}

/** Returns the width that a legend needs, from the left edge on. */
export function legendWidth(legend: readonly LegendEntry[]): number {
  const widths = legend.map(({ name }) => Math.max(LEGEND_MIN, CHARACTER * name.length + LEGEND_GAP));
  return widths.reduce((total, width) => total + width, 0);
}
