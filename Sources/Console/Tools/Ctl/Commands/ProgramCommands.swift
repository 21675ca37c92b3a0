import Base
import QuarterdeckSystem
import Server

/// What every tool says about itself.
enum ProgramCommands {
    static func all(of tool: String) -> [Command] {
        [
            Command(use: "version", short: "Prints the version of \(tool)") { invocation in
                invocation.output.line("\(tool) version: \(ServerVersion.etcd)")
                invocation.output.line("API version: 3.5")
                if invocation.output.isTerminal { invocation.output.line("quarterdeck version: \(Version.text)") }
            },
            // `Ctl` answers it: it knows the whole tree.
            Command(use: "help [command]", short: "Help about any command") { _ in },
            Command(use: "completion [bash|zsh|fish]", short: "Generate completion script", isAddition: true) { invocation in
                guard invocation.arguments.count == 1, let script = CompletionScript.text(shell: invocation.text(0), tool: tool) else {
                    throw Failure(.error, "completion takes bash, zsh or fish", hint: "source <(\(tool) completion bash)")
                }
                invocation.output.line(script)
            },
        ]
    }
}

/// Scripts that ask the program itself what may stand at the cursor: `__complete WORD...`, one offer a line. An offer may be a key that somebody else has
/// written, so no shell gets to expand it.
enum CompletionScript {
    static func text(shell: String, tool: String) -> String? {
        switch shell {
        case "bash":
            """
            _\(tool)() {
                local word="${COMP_WORDS[COMP_CWORD]}" offer
                COMPREPLY=()
                while IFS= read -r offer; do
                    [[ $offer == "$word"* ]] && COMPREPLY+=("$(printf %q "$offer")")
                done < <("${COMP_WORDS[0]}" __complete "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
                [[ ${#COMPREPLY[@]} -eq 1 && ${COMPREPLY[0]} == */ ]] && compopt -o nospace
            }
            complete -o default -F _\(tool) \(tool)
            """
        case "zsh":
            """
            #compdef \(tool)
            _\(tool)() {
                local -a offers
                offers=("${(@f)$("${words[1]}" __complete "${(@)words[2,CURRENT]}" 2>/dev/null)}")
                compadd -a offers || _files
            }
            compdef _\(tool) \(tool)
            """
        case "fish":
            """
            function _\(tool)
                set -l words (commandline -opc) (commandline -ct)
                $words[1] __complete $words[2..-1] 2>/dev/null
            end
            complete -c \(tool) -a '(_\(tool))'
            """
        default: nil
        }
    }
}
