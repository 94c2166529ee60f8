import type { JSX } from 'preact';
import { HEX } from '../../key-name.ts';
import type { ShownEntry } from '../../sources/keys-data.ts';
import { EditKey } from './edit-key.tsx';
import { KeyValue } from './key-value.tsx';

export interface SelectedKeyProps {
  readonly name: string;
  /** The selected key; false if it does not exist. */
  readonly entry: ShownEntry | false;
}

/** Shows the value of a key, and lets the viewer change it. */
export function SelectedKey({ name, entry }: SelectedKeyProps): JSX.Element {
  return (
    <section class="card" aria-label="Selected key">
      <h2>{name}</h2>
      {name.startsWith(HEX) && (
        <p class="dim">The name is shown in hex, since it is not printable text, or begins with “hex:”.</p>
      )}
      {entry === false ? <p>This key does not exist.</p> : <Entry entry={entry} />}
      <EditKey key={name} name={name} entry={entry} />
    </section>
  );
}

function Entry({ entry }: { readonly entry: ShownEntry }): JSX.Element {
  const { value, modRevision, createRevision, version } = entry;
  const { form, bytes } = value;
  return (
    <>
      <p class="dim">
        {bytes.toLocaleString('en')} {bytes === 1 ? 'byte' : 'bytes'}
        {form === 'hex' && ', binary'} · changed at revision {modRevision}
        {version > 1 && `, ${version} changes since ${createRevision}`}
        {ttlText(entry)}
      </p>
      <KeyValue value={value} label="Value" />
    </>
  );
}

function ttlText({ expires, leftSeconds, lease }: ShownEntry): string {
  if (!expires) return '';
  const left = leftSeconds === undefined ? 'has a TTL' : `expires in ${leftSeconds.toLocaleString('en')} s`;
  return ` · ${left}${lease === undefined ? '' : `, with lease ${lease}`}`;
}
