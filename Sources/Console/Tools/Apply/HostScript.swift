import Base
import QuarterdeckModel
import QuarterdeckPlatform

/// What `sh` is told on a member's machine: to look, to start, to stop. The same lines work here, behind `ssh` and in a container.
struct HostScript {
    let member: Blueprint.Member
    let cluster: String

    /// Beside the data: etcd wants nothing else among them.
    var pidFile: String { member.dataDirectory + ".pid" }
    var logFile: String { member.dataDirectory + ".log" }
    private var data: String { ShellText.word(member.dataDirectory) }
    private var pid: String { ShellText.word(pidFile) }
    private var unit: SystemdUnit? { if case .systemd(let directory) = member.keeper.manager { SystemdUnit(member: member, cluster: cluster, directory: directory) } else { nil } }

    /// Begins each line that is an answer: `ssh` and login scripts print what they like.
    static let mark = "quarterdeck:"

    // MARK: Looking

    /// Sets `p` to the number of the member's process, or to nothing. Numbers are used again: only one that runs on these data is meant.
    private var findProcess: String {
        """
        \(unit?.findProcess ?? "p=$(cat \(pid) 2>/dev/null)")
        case $p in
        ''|0|*[!0-9]*) p= ;;
        *) { tr '\\0' '\\n' <"/proc/$p/cmdline"; } 2>/dev/null | grep -qxF -e \(ShellText.word("--data-dir=" + member.dataDirectory)) || p= ;;
        esac
        """
    }

    /// Whether it runs, and nothing else.
    var glance: String {
        """
        \(findProcess)
        echo "\(HostScript.mark) pid $p"
        """
    }

    /// Its process with its program and its command line.
    var process: String {
        """
        \(glance)
        if [ -n "$p" ]; then
          echo "\(HostScript.mark) exe $(readlink "/proc/$p/exe" 2>/dev/null)"
          tr '\\0' '\\n' <"/proc/$p/cmdline" | sed 's/^/\(HostScript.mark) arg /'
        fi
        """
    }

    /// Copies the program of the running process, whose file may have been replaced. The system keeps it readable until the process ends.
    func keepProgram(_ name: String) -> String {
        let folder = ShellText.word(member.dataDirectory + ".previous")
        return """
            \(findProcess)
            [ -n "$p" ] && mkdir -p -m 700 \(folder) && cp "/proc/$p/exe" \(folder)/new && chmod 700 \(folder)/new && mv -f \(folder)/new \(folder)/\(ShellText.word(name)) || exit 1
            echo "\(HostScript.mark) kept "\(folder)/\(ShellText.word(name))
            """
    }

    /// Looks for keys of etcd 2, which etcd 3.6 refuses to start with. The member must not run. Only the etcdutl of 3.5 has this command.
    /// - Parameter program: the one that ran before.
    func checkV2Store(beside program: String, or own: String?) -> String {
        let directory = "--data-dir " + data + (member.flags["wal-dir"].map { " --wal-dir " + ShellText.word($0) } ?? "")
        let fallback = own.map { "\(ShellText.word($0)) utl check v2store \(directory)" } ?? "echo '\(HostScript.mark) v2 unknown'; exit 0"
        return """
            t="$(dirname \(ShellText.word(program)))/etcdutl"
            if [ -x "$t" ] && "$t" check v2store --help 2>&1 | grep -q -e --data-dir; then r=$("$t" check v2store \(directory) 2>&1); s=$?
            else r=$(\(fallback) 2>&1); s=$?; fi
            case $r in
            *'\(HostScript.mark) v2 unknown'*) echo '\(HostScript.mark) v2 unknown' ;;
            *'detected custom'*) echo "\(HostScript.mark) v2 found $(echo "$r" | grep 'detected custom' | tail -n 1)" ;;
            *) if [ $s = 0 ]; then echo '\(HostScript.mark) v2 none'; else echo "\(HostScript.mark) v2 failed $(echo "$r" | tail -n 1)"; fi ;;
            esac
            """
    }

    /// The releases that lie ready where the path has `{version}`.
    private var installed: String {
        guard let programs = member.programs else { return "" }
        let pattern = programs.split(separator: "{version}", omittingEmptySubsequences: false).map(String.init).map(ShellText.word).joined(separator: "*")
        return """

            for f in \(pattern); do [ -f "$f" ] && [ -x "$f" ] && echo "\(HostScript.mark) installed $f $("$f" --version 2>&1 | head -n 1)"; done
            """
    }

    /// Its process, its data, and the program as it is now.
    var look: String {
        let program = ShellText.word(member.program.path)
        return """
            \(process)
            d=\(data)
            # What may not be looked into may hold anything.
            a=$d; while [ ! -e "$a" ] && [ "$a" != / ] && [ "$a" != . ]; do a=$(dirname "$a"); done
            if [ ! -x "$a" ]; then k=unknown
            elif [ -d "$d/member/wal" ] || [ -d "$d/member/snap" ]; then k=etcd
            elif [ -d "$d/member/log" ] || [ -d "$d/member/store" ]; then k=quarterdeck
            elif [ -e "$d/member" ]; then k=unknown
            else k=none; fi
            echo "\(HostScript.mark) data $k"
            f=$(command -v \(program) 2>/dev/null)
            if [ -n "$f" ]; then
              echo "\(HostScript.mark) program $(readlink -f "$f")"
              echo "\(HostScript.mark) version $("$f" --version 2>&1 | head -n 1)"
              [ "$(head -c 2 "$f" | tr -d '\\0')" = '#!' ] && echo "\(HostScript.mark) script"
            else echo "\(HostScript.mark) program"; fi\(installed)
            true
            """
    }

    /// The end of what the member has logged.
    var lastWords: String { unit?.journal ?? "tail -n 5 \(ShellText.word(logFile))" }

    // MARK: Acting

    /// Variables of etcd would count beside the flags.
    private static let cleanEnvironment = "for v in $(env | sed -n 's/^\\(ETCD_[A-Z0-9_]*\\)=.*/\\1/p'); do [ \"$v\" = ETCD_UNSUPPORTED_ARCH ] || unset \"$v\"; done"

    func start(_ command: [String], as user: String?) -> String {
        let folder = "mkdir -p -m 700 \(data) || exit 1"
        if let unit { return "\(folder)\n\(unit.start(command, as: user))" }
        return """
            \(folder)
            \(HostScript.cleanEnvironment)
            cd /
            nohup \(ShellText.line(command)) >>\(ShellText.word(logFile)) 2>&1 </dev/null &
            echo $! >\(ShellText.word(pidFile + ".new")) && mv -f \(ShellText.word(pidFile + ".new")) \(pid)
            """
    }

    /// - Parameter isForced: it was asked before, and has not ended.
    func stop(isForced: Bool = false) -> String {
        if let unit { return isForced ? unit.kill : unit.stop }
        return """
            \(findProcess)
            [ -z "$p" ] || kill -\(isForced ? "KILL" : "TERM") "$p"
            """
    }

    /// Lists the tools that could restore a snapshot for etcd.
    var restoreTools: String { HostScript.cleanEnvironment + "\n" + RestoreTool.search(beside: member.program.path) }

    /// A copy that was cut off is begun anew, and has its name only when it is whole.
    func restore(_ snapshot: String, _ birth: Blueprint.Member.Birth, bump: UInt64, with tool: String) -> String {
        let part = ShellText.word(member.dataDirectory + ".restoring")
        let flags =
            [
                "snapshot", "restore", snapshot, "--name", member.name, "--data-dir",
                member.dataDirectory + ".restoring", "--initial-cluster", birth.initialCluster,
                "--initial-cluster-token", birth.token, "--initial-advertise-peer-urls",
                member.peerURLs.joined(separator: ","),
            ] + (bump == 0 && member.program.kind == .etcd ? [] : RevisionBump.flags(bump))
        // `mv` would put the copy inside a directory that stays, and the member would start without data.
        let occupied = ShellText.word(
            "\(member.dataDirectory) cannot be replaced: it has other files, or is a link or a mount point. "
                + "Choose a data-dir below it")
        return """
            \(HostScript.cleanEnvironment)
            [ ! -e \(data) ] || rmdir \(data) || { echo \(occupied); exit 1; }
            rm -rf \(part)
            mkdir -p "$(dirname \(data))" && ETCDCTL_API=3 \(ShellText.line([tool] + flags)) || exit 1
            mv \(part) \(data)
            """
    }

    /// Under a name that is free.
    var setAside: String {
        """
        [ -e \(data) ] || exit 0
        n=1; while [ -e \(data).old-$n ]; do n=$((n + 1)); done
        mv \(data) \(data).old-$n && echo "\(HostScript.mark) moved "\(data).old-$n
        """
    }

    /// What the system has of a member that does not run any more. Its data only where they are meant to go.
    func clean(withData: Bool) -> String {
        var lines = [unit?.remove ?? "rm -f \(pid)"]
        // Nothing but a member's own files: somebody may have put others there.
        if withData {
            lines.append(
                "rm -rf \(data)/member && rm -f \(data)/LOCK \(ShellText.word(logFile)) && { rmdir \(data) 2>/dev/null || [ ! -e \(data) ] || echo \"\(HostScript.mark) left \"\(data); }"
            )
        }
        return lines.joined(separator: "\n")
    }
}
