import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { NodeId } from '../../../lib/base/flavor.ts';
import type { EndedView, MessageView } from '../../../testing/simulation/play/play-view.ts';
import { between, laneOf, type Point } from './geometry.ts';
import type { SmoothTime } from './smooth-time.ts';

export interface FlightLayerProps {
  readonly messages: readonly MessageView[];
  readonly ended: readonly EndedView[];
  readonly positions: ReadonlyMap<NodeId, Point>;
  readonly time: SmoothTime;
}

/** Fraction of its link that a lost message travels before it disappears from the diagram. */
const LOST_AT = 0.5;

/** Draws the in-flight messages. They move on every animation frame without re-rendering the rest of the page. */
export function FlightLayer(props: FlightLayerProps): JSX.Element {
  const group = useRef<SVGGElement>(null);
  const shapes = useRef(new Map<number, SVGPathElement>());
  useEffect(() => {
    let frame = 0;
    const draw = (): void => {
      const nowMs = performance.now();
      if (group.current !== null) drawFlights(group.current, shapes.current, props, props.time.at(nowMs));
      if (!props.time.hasReachedTarget(nowMs)) frame = requestAnimationFrame(draw);
    };
    draw();
    return () => cancelAnimationFrame(frame);
  }, [props.messages, props.ended, props.positions]);
  return <g ref={group} aria-hidden="true" />;
}

function drawFlights(
  group: SVGGElement,
  shapes: Map<number, SVGPathElement>,
  { messages, ended, positions }: FlightLayerProps,
  atMs: number,
): void {
  const left = new Set(shapes.keys());
  for (const message of [...messages, ...ended]) {
    const { number, from, to, sentMs, arrivesMs } = message;
    const isLost = 'isLost' in message && message.isLost;
    const part = (atMs - sentMs) / (arrivesMs - sentMs);
    const start = positions.get(from);
    const end = positions.get(to);
    if (part < 0 || part > (isLost ? LOST_AT : 1) || start === undefined || end === undefined) continue;
    const shape = shapes.get(number) ?? newShape(group, shapes, message);
    left.delete(number);
    const { x, y } = between(...laneOf(start, end), part);
    shape.setAttribute('transform', `translate(${x.toFixed(1)} ${y.toFixed(1)})`);
    if (isLost) shape.classList.add('lost');
  }
  for (const number of left) {
    shapes.get(number)?.remove();
    shapes.delete(number);
  }
}

function newShape(
  group: SVGGElement,
  shapes: Map<number, SVGPathElement>,
  message: MessageView,
): SVGPathElement {
  const shape = document.createElementNS('http://www.w3.org/2000/svg', 'path');
  const look = messageStyleOf(message);
  shape.setAttribute('class', `flight ${look}`);
  shape.setAttribute('d', SHAPES[look]);
  group.append(shape);
  shapes.set(message.number, shape);
  return shape;
}

export type MessageStyle = 'entries' | 'vote' | 'reply' | 'pulse';

/** An SVG shape for each message kind, centred on the origin. The shapes distinguish the kinds without colour. */
export const SHAPES: Readonly<Record<MessageStyle, string>> = {
  entries: 'M-7-7h14v14h-14z',
  vote: 'M0-8L8 0L0 8L-8 0z',
  reply: 'M-5 0a5 5 0 1 0 10 0a5 5 0 1 0-10 0z',
  pulse: 'M-3 0a3 3 0 1 0 6 0a3 3 0 1 0-6 0z',
};

export function messageStyleOf({ kind, entries }: MessageView): MessageStyle {
  if (/vote|timeout/.test(kind)) return 'vote';
  if (entries > 0 || kind === 'snapshot-request') return 'entries';
  return /append-(accepted|rejected)|read-index|snapshot/.test(kind) ? 'reply' : 'pulse';
}
