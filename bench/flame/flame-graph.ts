import type { Frame } from './cpu-profile.ts';

const WIDTH = 1600;
const MARGIN = 10;
const HEAD = 64;
const ROW = 18;
const PIXELS_MIN = 0.6;
const CHARACTER = 6.3;
const COLOURS = [
  '#93c5fd',
  '#fcd34d',
  '#86efac',
  '#fca5a5',
  '#c4b5fd',
  '#67e8f9',
  '#bef264',
  '#f9a8d4',
  '#fdba74',
  '#a5b4fc',
  '#5eead4',
];
/** Colour of Node.js, V8 and all other code that has no dedicated colour. */
const OTHERS = '#d4d4d8';
const LEGEND_GAP = 36;

interface Box {
  readonly frame: Frame;
  readonly x: number;
  readonly width: number;
  readonly depth: number;
}

/**
 * Draws a flame graph as SVG. Each function is a box below its caller, as wide as its time. Hovering over a
 * box shows the numbers.
 */
export function flameGraph(title: string, tree: Frame): string {
  const boxes = layOut(tree);
  const depth = Math.max(0, ...boxes.map((box) => box.depth)) + 1;
  const height = HEAD + depth * ROW + MARGIN;
  const colours = coloursOf(boxes);
  const elements = [
    `<text x="${MARGIN}" y="22" font-size="15" font-weight="bold">${escaped(title)}</text>`,
    ...legend([...colours]),
    ...boxes.map((box) => draw(box, tree, colours.get(box.frame.directory) ?? OTHERS)),
  ];
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" font-family="ui-monospace, Menlo, monospace" font-size="10.5">
<style>g:hover > rect { stroke: black }</style>
<rect width="100%" height="100%" fill="white"/>
${elements.join('\n')}
</svg>
`;
}

/** Lays out the boxes. A box that is too narrow to see is omitted, with all boxes below it. */
function layOut(tree: Frame): readonly Box[] {
  const scale = (WIDTH - 2 * MARGIN) / Math.max(1, tree.totalUs);
  const boxes: Box[] = [];
  const addBoxes = (frames: readonly Frame[], start: number, depth: number): void => {
    let x = start;
    for (const frame of frames) {
      const width = frame.totalUs * scale;
      if (width >= PIXELS_MIN) {
        boxes.push({ frame, x, width, depth });
        addBoxes(frame.children, x, depth + 1);
      }
      x += width;
    }
  };
  addBoxes(tree.children, MARGIN, 0);
  return boxes;
}

/** Assigns a colour to each directory of src and each npm package, in order of time spent. The rest share one colour. */
function coloursOf(boxes: readonly Box[]): ReadonlyMap<string, string> {
  const weights = new Map<string, number>();
  for (const { frame } of boxes)
    weights.set(frame.directory, (weights.get(frame.directory) ?? 0) + frame.selfUs);
  const directories = [...weights]
    .toSorted(([, one], [, other]) => other - one)
    .map(([directory]) => directory);
  const coloured = directories.filter((directory) => /^(src|npm)\b/.test(directory)).slice(0, COLOURS.length);
  return new Map([
    ...coloured.map((directory, at) => [directory, COLOURS[at] ?? OTHERS] as const),
    ['node, V8', OTHERS] as const,
  ]);
}

function draw({ frame, x, width, depth }: Box, tree: Frame, colour: string): string {
  const y = HEAD + depth * ROW;
  const part = (us: number): string => `${((us * 100) / tree.totalUs).toFixed(1)} %`;
  const about = `${frame.name}\n${frame.location}\n${part(frame.totalUs)} of the busy time, ${part(frame.selfUs)} self time`;
  const characters = Math.floor((width - 6) / CHARACTER);
  const name = frame.name.length > characters ? `${frame.name.slice(0, characters - 1)}…` : frame.name;
  const label = characters < 3 ? '' : `<text x="${fixed(x + 3)}" y="${y + 12}">${escaped(name)}</text>`;
  const box = `<rect x="${fixed(x)}" y="${y}" width="${fixed(Math.max(0.5, width - 0.5))}" height="${ROW - 1}" fill="${colour}"/>`;
  return `<g><title>${escaped(about)}</title>${box}${label}</g>`;
}

function legend(colours: readonly (readonly [folder: string, colour: string])[]): readonly string[] {
  let x = MARGIN;
  return colours.map(([directory, colour]) => {
    const at = x;
    x += directory.length * CHARACTER + LEGEND_GAP;
    return `<rect x="${fixed(at)}" y="36" width="12" height="12" fill="${colour}"/><text x="${fixed(at + 17)}" y="46">${escaped(directory)}</text>`;
  });
}

function fixed(value: number): string {
  return value.toFixed(1);
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
