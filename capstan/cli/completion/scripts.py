"""The script for each shell. PROGRAM stands for the words that start Capstan.

A script passes the line up to the cursor to `completion --line`. The first line of the answer is `files`, `folders` or
`words`, and says what the shell adds by itself. Each further line is a whole word, a tab and a description.
"""

BASH = r"""_capstan() {
    local paths word rest typed
    COMPREPLY=()
    # bash also breaks words at : and =, and replaces only the last piece, which is $2.
    typed=${COMP_LINE:0:COMP_POINT}
    typed=${typed##*[[:space:]]}
    typed=${typed%"$2"}
    typed=${typed#[\"\']}
    {
        read -r paths
        while IFS=$'\t' read -r word rest; do COMPREPLY+=("${word#"$typed"}"); done
    } < <(PROGRAM completion bash --line="${COMP_LINE:0:COMP_POINT}" 2>/dev/null)
    if [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == *[:/] ]]; then compopt -o nospace 2>/dev/null; fi
    case $paths in
        files) paths=-f ;;
        folders) paths=-d ;;
        *) return 0 ;;
    esac
    compopt -o filenames 2>/dev/null
    while IFS= read -r word; do COMPREPLY+=("$word"); done < <(compgen "$paths" -- "$2")
}
complete -F _capstan capstan
"""

ZSH = r"""#compdef capstan
_capstan() {
    local line word before=$compstate[nmatches]
    local -a answer whole begun
    answer=("${(@f)$(PROGRAM completion zsh --line="${words[1,CURRENT-1]} $PREFIX" 2>/dev/null)}")
    for line in $answer[2,-1]; do
        word=${line%%$'\t'*}
        line=${line#*$'\t'}
        line=${word//:/\\:}${line:+:$line}
        if [[ $word == *[:/] ]]; then begun+=("$line"); else whole+=("$line"); fi
    done
    _describe capstan whole -- begun -S ''
    case $answer[1] in
        files) compset -P '--*='; _files ;;
        folders) compset -P '--*='; _files -/ ;;
    esac
    (( compstate[nmatches] > before ))
}
if [[ $funcstack[1] == _capstan ]]; then _capstan "$@"; else compdef _capstan capstan; fi
"""

FISH = r"""function __capstan_complete
    set -l line (commandline --current-process --cut-at-cursor | string collect)
    set -l answer (PROGRAM completion fish --line="$line" 2>/dev/null)
    set -l typed (commandline --current-token --cut-at-cursor)
    switch "$answer[1]"
        case files
            # fish completes the arguments of a command that it does not know as files.
            complete --do-complete "__capstan_files $typed"
        case folders
            __fish_complete_directories "$typed"
    end
    string join \n -- $answer[2..]
end
complete --command capstan --erase
complete --command capstan --no-files --arguments '(__capstan_complete)'
"""

SCRIPTS = {"bash": BASH, "zsh": ZSH, "fish": FISH}
