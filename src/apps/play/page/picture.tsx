import type { JSX, SVGAttributes } from 'preact';
import { useMemo } from 'preact/hooks';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { NodeView, PlayView } from '../../../testing/simulation/play/play-view.ts';
import { FlightLayer, SHAPES } from './flight-layer.tsx';
import {
  CELL_HEIGHT,
  CELL_WIDTH,
  type Geometry,
  heightOf,
  laneOf,
  NARROW,
  NODE_RADIUS,
  nodePosition,
  type Point,
  WIDE,
} from './geometry.ts';
import type { SmoothTime } from './smooth-time.ts';
import { useIsNarrow } from './use-is-narrow.ts';

export interface PictureProps {
  readonly view: Pick<PlayView, 'nodes' | 'cuts' | 'messages' | 'ended'>;
  readonly time: SmoothTime;
  readonly chosen: NodeId;
  readonly onChoose: (node: NodeId) => void;
  /** Applies an action. Undefined if the diagram is read-only. */
  readonly onAction?: (text: string) => void;
}

/** Draws the nodes on a circle, the links between them, and the in-flight messages. */
export function Picture({ view, time, chosen, onChoose, onAction }: PictureProps): JSX.Element {
  const { nodes, cuts } = view;
  const geometry = useIsNarrow() ? NARROW : WIDE;
  const ids = nodes.flatMap(({ id, state }) => (state === 'gone' ? [] : id));
  const positions = useMemo(
    () => new Map(ids.map((id, at) => [id, nodePosition(at, ids.length, geometry)])),
    [ids.join(' '), geometry],
  );
  // Links and nodes change far less often than messages, so they are memoized.
  const linkLines = useMemo(
    () => <NetworkLinks positions={positions} cuts={cuts} onAction={onAction} />,
    [positions, cuts, onAction],
  );
  const shapes = useMemo(
    () =>
      nodes.map((node) => {
        const position = positions.get(node.id);
        const isChosen = node.id === chosen;
        const more = { geometry, isChosen, onChoose };
        return position && <NodeShape key={node.id} node={node} position={position} {...more} />;
      }),
    [nodes, positions, chosen, onChoose],
  );
  return (
    <>
      <svg
        class="picture"
        viewBox={`0 0 ${geometry.width} ${heightOf(positions.values())}`}
        role="group"
        aria-label="Cluster"
      >
        {linkLines}
        <FlightLayer messages={view.messages} ended={view.ended} positions={positions} time={time} />
        {shapes}
      </svg>
      <Legend />
    </>
  );
}

interface NetworkLinksProps {
  readonly positions: ReadonlyMap<NodeId, Point>;
  readonly cuts: PlayView['cuts'];
  readonly onAction: ((text: string) => void) | undefined;
}

function NetworkLinks({ positions, cuts, onAction }: NetworkLinksProps): JSX.Element {
  const cut = new Set(cuts.map(([from, to]) => `${from}>${to}`));
  const ids = [...positions.keys()];
  return (
    <>
      {ids.flatMap((one, at) =>
        ids
          .slice(at + 1)
          .map((other) => (
            <NetworkLink
              key={`${one} ${other}`}
              ends={[one, other]}
              positions={positions}
              cut={cut}
              onAction={onAction}
            />
          )),
      )}
    </>
  );
}

interface NetworkLinkProps {
  readonly ends: readonly [NodeId, NodeId];
  readonly positions: ReadonlyMap<NodeId, Point>;
  /** Directions that are cut, such as `1>2`. */
  readonly cut: ReadonlySet<string>;
  readonly onAction: ((text: string) => void) | undefined;
}

/** A link between two nodes. A click cuts or restores it. */
function NetworkLink({ ends: [one, other], positions, cut, onAction }: NetworkLinkProps): JSX.Element | null {
  const start = positions.get(one);
  const end = positions.get(other);
  if (start === undefined || end === undefined) return null;
  const lanes = [
    { isCut: cut.has(`${one}>${other}`), lane: laneOf(start, end) },
    { isCut: cut.has(`${other}>${one}`), lane: laneOf(end, start) },
  ];
  const isCut = lanes.some((lane) => lane.isCut);
  const toggle = (): void => onAction?.(`${isCut ? 'join' : 'cut'} ${one} ${other}`);
  const button: SVGAttributes<SVGGElement> = {
    role: 'button',
    // Lower case on purpose: Preact would emit `tabIndex`, which SVG elements do not recognize.
    tabindex: 0,
    'aria-pressed': isCut,
    'aria-label': `Cut the link between node ${one} and node ${other}`,
    onClick: toggle,
    onKeyDown: onKeys(toggle),
  };
  const middle = { x: (start.x + end.x) / 2, y: (start.y + end.y) / 2 };
  return (
    <g class="cable" {...(onAction !== undefined && button)}>
      <line class="grip" x1={start.x} y1={start.y} x2={end.x} y2={end.y} />
      {lanes.map((each) => (
        <line
          class={each.isCut ? 'lane cut' : 'lane'}
          x1={each.lane[0].x}
          y1={each.lane[0].y}
          x2={each.lane[1].x}
          y2={each.lane[1].y}
        />
      ))}
      {isCut && <path class="scissors" d={`M${middle.x - 9} ${middle.y - 9}l18 18m0-18l-18 18`} />}
    </g>
  );
}

interface NodeShapeProps {
  readonly node: NodeView;
  readonly position: Point;
  readonly geometry: Geometry;
  readonly isChosen: boolean;
  readonly onChoose: (node: NodeId) => void;
}

function NodeShape({ node, position: { x, y }, geometry, isChosen, onChoose }: NodeShapeProps): JSX.Element {
  const { id, state, term, votedFor, disk } = node;
  const choose = (): void => onChoose(id);
  const below = y + NODE_RADIUS + 6;
  const caption = [`term ${term}`, ...(votedFor === undefined ? [] : [`vote ${votedFor}`])].join(' · ');
  return (
    <g class={`node ${state}`}>
      <g aria-hidden="true">
        <circle class="body" cx={x} cy={y} r={NODE_RADIUS} />
        {isChosen && <circle class="ring" cx={x} cy={y} r={NODE_RADIUS + 5} />}
        <text class="name" x={x} y={y + 2}>
          {id}
        </text>
        <text class="role" x={x} y={y + 19}>
          {state}
        </text>
        <Log node={node} x={x} y={below} cells={geometry.cells} />
        <text class="facts" x={x} y={below + CELL_HEIGHT + 16}>
          {disk === 'well' ? caption : `${caption} · disk ${disk}`}
        </text>
      </g>
      <circle
        class="hit"
        cx={x}
        cy={y}
        r={NODE_RADIUS}
        role="button"
        tabindex={0}
        aria-pressed={isChosen}
        aria-label={`Node ${id}: ${state}, term ${term}, disk ${disk}`}
        onClick={choose}
        onKeyDown={onKeys(choose)}
      />
    </g>
  );
}

interface LogProps {
  readonly node: NodeView;
  readonly x: number;
  readonly y: number;
  readonly cells: number;
}

/** Values that name a colour, as those of the lessons do. */
const COLOUR = /\b(?:red|green|blue|orange|purple)\b/;

/** The tail of a node's log. Each cell shows the term of an entry, and is underlined in the colour that it stores. */
function Log({ node: { entries, commitIndex, storedIndex }, x, y, cells }: LogProps): JSX.Element {
  const visible = entries.slice(-cells);
  const left = x - (visible.length * CELL_WIDTH) / 2;
  return (
    <g class="log">
      {visible.map(({ index, term, text }, at) => (
        <g key={index} class={cellClass(index, { commitIndex, storedIndex })}>
          <rect x={left + at * CELL_WIDTH + 1} y={y} width={CELL_WIDTH - 2} height={CELL_HEIGHT} rx="3" />
          <text x={left + (at + 0.5) * CELL_WIDTH} y={y + 14.5}>
            {term}
          </text>
          {COLOUR.test(text) && (
            <path
              class="paint"
              stroke={COLOUR.exec(text)?.[0]}
              d={`M${left + at * CELL_WIDTH + 1} ${y + CELL_HEIGHT + 1}h${CELL_WIDTH - 2}`}
            />
          )}
          <title>{`Entry ${index} of term ${term}: ${text}`}</title>
        </g>
      ))}
    </g>
  );
}

export function cellClass(
  index: number,
  { commitIndex, storedIndex }: Pick<NodeView, 'commitIndex' | 'storedIndex'>,
): string {
  if (index <= commitIndex) return 'cell committed';
  return index <= storedIndex ? 'cell stored' : 'cell';
}

function Legend(): JSX.Element {
  const flights = {
    vote: 'vote',
    entries: 'log entries',
    reply: 'response',
    pulse: 'heartbeat',
  } as const;
  return (
    <ul class="legend dim">
      {Object.entries(flights).map(([look, says]) => (
        <li key={look}>
          <svg viewBox="-9 -9 18 18" aria-hidden="true">
            <path class={`flight ${look}`} d={SHAPES[look as keyof typeof flights]} />
          </svg>
          {says}
        </li>
      ))}
      {['cell', 'cell stored', 'cell committed'].map((kind, at) => (
        <li key={kind}>
          <svg viewBox="0 0 18 18" aria-hidden="true">
            <g class={kind}>
              <rect x="1" y="1" width="16" height="16" rx="3" />
            </g>
          </svg>
          {['in memory', 'on disk', 'committed'][at]}
        </li>
      ))}
      <li>a log entry shows its term</li>
    </ul>
  );
}

/** Returns a key handler that activates an SVG button on Enter or Space, like a native button. */
function onKeys(onActivate: () => void): (event: KeyboardEvent) => void {
  return (event) => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    onActivate();
  };
}
