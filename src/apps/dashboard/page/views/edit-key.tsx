import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { diffLines } from '../../../../lib/text/diff-lines.ts';
import { UNEDITABLE_CHARACTERS } from '../../document-field.ts';
import type { ShownEntry } from '../../sources/keys-data.ts';
import { ActionButton } from '../action-button.tsx';
import { DiffLines } from '../diff-lines.tsx';

export interface EditKeyProps {
  readonly name: string;
  /** The key to edit; false if it does not exist. */
  readonly entry: ShownEntry | false;
}

/** The state of the key when the viewer started editing it. */
interface Draft {
  readonly before: string;
  readonly ifRevision: number;
  readonly keepTtl: boolean;
}

/** Editor for a text value. The value is stored only if the key has not changed in the meantime. */
export function EditKey({ name, entry }: EditKeyProps): JSX.Element | undefined {
  const [draft, setDraft] = useState<Draft>();
  const [text, setText] = useState('');
  const { form, shown, isCut } = entry === false ? { form: 'text', shown: '', isCut: false } : entry.value;
  if (draft === undefined) {
    if (name.startsWith('hex:') || form !== 'text' || isCut || UNEDITABLE_CHARACTERS.test(shown))
      return undefined;
    const begin = (): void => {
      const { modRevision: ifRevision, expires: keepTtl } =
        entry === false ? { modRevision: 0, expires: false } : entry;
      setDraft({ before: shown, ifRevision, keepTtl });
      setText(shown);
    };
    return (
      <p class="controls">
        <button type="button" class="small" onClick={begin}>
          {entry === false ? 'Create' : 'Edit'}
        </button>
      </p>
    );
  }
  const { before, ifRevision, keepTtl } = draft;
  return (
    <div>
      <label>
        New value
        <textarea
          rows={8}
          value={text}
          spellcheck={false}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
      <p class="controls">
        <ActionButton
          label="Save"
          question={`Save this value to ${name}?`}
          act={() => ({ kind: 'put', key: name, value: text, ifRevision, keepTtl })}
          onDone={() => setDraft(undefined)}
        >
          <DiffLines lines={diffLines(before.split('\n'), text.split('\n'))} />
        </ActionButton>
        <button type="button" class="small" onClick={() => setDraft(undefined)}>
          Discard
        </button>
      </p>
    </div>
  );
}
