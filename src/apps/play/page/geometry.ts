/** Positions of the nodes in the diagram. All lengths are in view box units. */

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Geometry {
  readonly width: number;
  /** Number of log entries drawn per node. */
  readonly cells: number;
  readonly centre: Point;
  readonly radii: Point;
}

export const NODE_RADIUS = 37;
export const CELL_WIDTH = 21;
export const CELL_HEIGHT = 20;
/** Each direction of a link is drawn as its own line (lane), at this distance from the link's centre line. */
const LANE = 5;

export const WIDE: Geometry = {
  width: 860,
  cells: 7,
  centre: { x: 430, y: 266 },
  radii: { x: 330, y: 220 },
};
export const NARROW: Geometry = {
  width: 400,
  cells: 4,
  centre: { x: 200, y: 271 },
  radii: { x: 145, y: 225 },
};

/** Returns the centre of a node. The first node is at the top. */
export function nodePosition(at: number, count: number, { centre, radii }: Geometry): Point {
  if (count === 1) return centre;
  const angle = (2 * Math.PI * at) / count - Math.PI / 2;
  return { x: centre.x + radii.x * Math.cos(angle), y: centre.y + radii.y * Math.sin(angle) };
}

/** Returns the height needed for the nodes, including the log below each node. */
export function heightOf(positions: Iterable<Point>): number {
  return Math.max(...Array.from(positions, ({ y }) => y)) + NODE_RADIUS + CELL_HEIGHT + 28;
}

/** Returns the end points of the line (lane) from one node to another. Each direction of a link has its own lane. */
export function laneOf(from: Point, to: Point): readonly [from: Point, to: Point] {
  const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
  const ahead = { x: (to.x - from.x) / length, y: (to.y - from.y) / length };
  const aside = { x: -ahead.y * LANE, y: ahead.x * LANE };
  const gap = NODE_RADIUS + 3;
  return [
    { x: from.x + ahead.x * gap + aside.x, y: from.y + ahead.y * gap + aside.y },
    { x: to.x - ahead.x * gap + aside.x, y: to.y - ahead.y * gap + aside.y },
  ];
}

export function between(from: Point, to: Point, part: number): Point {
  return { x: from.x + (to.x - from.x) * part, y: from.y + (to.y - from.y) * part };
}
