/** Shells for which there is a completion script. */
export const SHELLS = ['bash', 'zsh', 'fish'] as const;
export type Shell = (typeof SHELLS)[number];

/**
 * Shell completion scripts. Each passes the typed line to `kvorum complete` and quotes the results, because a key could
 * be named `$(reboot)`.
 */
export const SCRIPTS: Readonly<Record<Shell, string>> = {
  bash: `_kvorum() {
  local word line="\${COMP_LINE:0:COMP_POINT}" current="\${COMP_WORDS[COMP_CWORD]}"
  [[ $current == [:=] ]] && current=
  COMPREPLY=()
  while IFS= read -r word; do
    printf -v word %q "$word"
    # Bash replaces only what follows the last colon or equals sign.
    if [[ $word == *[:=]* && "$COMP_WORDBREAKS" == *:* ]]; then
      local typed="\${line##* }"
      word="\${word#"\${typed%"$current"}"}"
    fi
    COMPREPLY+=("$word")
  done < <(kvorum complete -- "$line" 2>/dev/null)
  [[ \${#COMPREPLY[@]} -eq 1 && \${COMPREPLY[0]} == */ ]] && compopt -o nospace
  return 0
}
complete -o default -F _kvorum kvorum
`,
  zsh: `#compdef kvorum
_kvorum() {
  local -a found
  found=("\${(@f)$(kvorum complete -- "\${(j: :)words[1,CURRENT]}" 2>/dev/null)}")
  found=("\${(@)found:#}")
  if (( $#found )); then
    compadd -- "\${found[@]}"
  else
    compset -P '--*='
    _files
  fi
}
# From a folder of fpath, zsh runs this file at the first Tab, in place of the function.
if [[ $funcstack[1] == _kvorum ]]; then
  _kvorum "$@"
else
  compdef _kvorum kvorum
fi
`,
  fish: `function __kvorum_words
  set -l found (kvorum complete -- (commandline -cp | string collect) 2>/dev/null)
  if set -q found[1]
    printf '%s\\n' $found
    return
  end
  set -l typed (commandline -ct)
  set -l flag (string match -r -- '^--[^=]*=' $typed)
  for path in (__fish_complete_path (string replace -r -- '^--[^=]*=' '' $typed))
    printf '%s%s\\n' "$flag" $path
  end
end
complete -c kvorum -f -a '(__kvorum_words)'
`,
};
