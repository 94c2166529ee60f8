import type { JSX } from 'preact';
import type { TimelineEvent } from '../play-protocol.ts';

export function TimelineEvents({ lines }: { readonly lines: readonly TimelineEvent[] }): JSX.Element {
  return (
    <ol class="story">
      {lines.map(({ atMs, text, isDeed }, at) => (
        <li key={`${atMs} ${at}`} class={isDeed ? 'action' : ''}>
          <span class="number dim">{(atMs / 1_000).toFixed(2)}</span>{' '}
          <span>{isDeed ? `You: ${text}` : text}</span>
        </li>
      ))}
    </ol>
  );
}
