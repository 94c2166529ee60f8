import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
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

/** Edits a text value or deletes the key, unless the key has changed in the meantime. */
export function EditKey({ name, entry }: EditKeyProps): JSX.Element {
  const [draft, setDraft] = useState<Draft>();
  const [text, setText] = useState('');
  const area = useRef<HTMLTextAreaElement>(null);
  useLayoutEffect(() => area.current?.focus(), [draft]);
  const { form, shown, isCut } = entry === false ? { form: 'text', shown: '', isCut: false } : entry.value;
  if (draft === undefined) {
    const isEditable =
      !name.startsWith('hex:') && form === 'text' && !isCut && !UNEDITABLE_CHARACTERS.test(shown);
    const { modRevision, expires } = entry === false ? { modRevision: 0, expires: false } : entry;
    const begin = (): void => {
      setDraft({ before: shown, ifRevision: modRevision, keepTtl: expires });
      setText(shown);
    };
    return (
      <p class="controls">
        {isEditable && (
          <button type="button" class="small" onClick={begin}>
            {entry === false ? 'Create' : 'Edit'}
          </button>
        )}
        <ActionButton
          label="Delete"
          question={`Delete ${name}?`}
          buildAction={() => ({ kind: 'delete', key: name, ifRevision: modRevision })}
          isHidden={entry === false}
        />
      </p>
    );
  }
  const { before, ifRevision, keepTtl } = draft;
  return (
    <div data-draft={text !== before}>
      <label>
        New value
        <textarea
          ref={area}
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
          buildAction={() => ({ kind: 'put', key: name, value: text, ifRevision, keepTtl })}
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
