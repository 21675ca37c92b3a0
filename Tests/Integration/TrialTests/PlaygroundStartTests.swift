import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

/// `playground -- COMMAND` in a project's folder, on a machine without etcd's tools.
@Suite(.serialized) struct PlaygroundStartTests {
    /// Runs a script in which `playground` starts one node, and returns both of its outputs.
    private func output(of script: String) throws -> String {
        let scratch = try Scratch()
        let head: String = """
            export PATH='\(try scratch.pathWithoutEtcd())' TMPDIR=$PWD HOME=$PWD
            export QUARTERDECK_NODES=1 QUARTERDECK_BASE_PORT=\(try TestPorts.base(1))
            playground() { "$0" playground "$@"; }

            """
        let (status, output) = try scratch.shell(head + script, Checkout.program)
        #expect(status == 0, "\(output)")
        return output
    }

    @Test func theCommandFindsOurCtlAsEtcdctl() throws {
        #expect(try output(of: "playground -- etcdctl put a b") == "OK\n")
    }

    @Test func aCommandThatDoesNotCallThePlaygroundIsNamed() throws {
        let script: String = """
            echo 'web: exec etcdctl watch a' >Procfile
            playground --procfile Procfile -- true
            """
        let text: String = try output(of: script)
        #expect(text.hasPrefix("quarterdeck: true ended without a request to the playground"), "\(text)")
    }

    @Test func aServiceThatHasEndedIsNotTakenForTheCommand() throws {
        let script: String = """
            echo 'setup: etcdctl put a b && touch called' >Procfile
            playground --procfile Procfile -- sh -c 'until [ -e called ]; do sleep 0.05; done'
            """
        let text: String = try output(of: script)
        #expect(text.hasPrefix("quarterdeck: sh ended without a request to the playground"), "\(text)")
    }

    /// The client statistics give both processes one row, since they have the same name.
    @Test func aLaterServiceDoesNotHideTheCommandsRequest() throws {
        let script: String = """
            echo 'web: until [ -e called ]; do sleep 0.05; done; exec etcdctl watch --rev 1 a >seen' >Procfile
            playground --procfile Procfile -- sh -ec '
                etcdctl put a b
                touch called
                until [ -s seen ]; do sleep 0.05; done'
            """
        #expect(try output(of: script) == "OK\n")
    }

    @Test func aFileOfVariablesGivesLimitsTLSAndRootsPassword() throws {
        let script: String = """
            printf '%s\\n' ETCD_LISTEN_CLIENT_URLS=https://0.0.0.0:2379 ETCD_CERT_FILE=/no/file ETCD_MAX_TXN_OPS=2 \\
                ETCD_ROOT_PASSWORD=hunter2 ETCD_ENABLE_V2=true >etcd.env
            playground --data-dir d --etcd-flags '--config-file etcd.env' -- sh -ec '
                test "$ETCDCTL_PASSWORD" = hunter2 -a -n "$ETCDCTL_CERT"
                printf "\\nput a 1\\nput b 1\\nput c 1\\n\\n\\n" | etcdctl --command-timeout 2m txn || true'
            ETCD_ROOT_PASSWORD=other playground --data-dir d -- true || echo refused
            """
        let text: String = try output(of: script)
        for part in ["TLS is on", "ETCD_ENABLE_V2", "too many operations", "differs from root's password", "refused"] {
            #expect(text.contains(part), "\(text)")
        }
        #expect(!text.contains("hunter2"))
    }

    @Test func aScriptsOwnFlagsTakePrecedenceOverThePlaygroundsVariables() throws {
        let script: String = """
            ETCD_ROOT_PASSWORD=pw playground -- sh -ec '
                etcdctl --endpoints="$ETCDCTL_ENDPOINTS" put a 1
                etcdctl --endpoints="localhost:${ETCDCTL_ENDPOINTS##*:}" --user app:pw get a
                etcdctl --endpoints=unix://none --dial-timeout 1s put a 2 2>&1 | grep -c "not name the playground"'
            """
        let text: String = try output(of: script)
        #expect(text.hasSuffix("OK\na\n1\n1\n"), "\(text)")
    }

    @Test func settingsWithoutAnAuthorityAdmitAClientWithoutACertificate() throws {
        let script: String = """
            printf '%s\\n' 'listen-client-urls: https://127.0.0.1:2379' \\
                'client-transport-security: {cert-file: c.pem, key-file: k.pem, client-cert-auth: false}' >etcd.yml
            bare='env -u ETCDCTL_CERT -u ETCDCTL_KEY etcdctl put a 1'
            playground --data-dir d --config-file etcd.yml -- $bare
            playground --data-dir d -- $bare
            playground --data-dir d --tls -- $bare || echo refused
            playground --data-dir d --config-file etcd.yml -- $bare || echo refused
            """
        let text: String = try output(of: script)
        let results = text.split(separator: "\n").filter { $0 == "OK" || $0 == "refused" }
        #expect(results == ["OK", "OK", "refused", "refused"], "\(text)")
    }

    @Test func theImageStartsAPlaygroundForRootsPassword() throws {
        let script: String = """
            export ETCD_ROOT_PASSWORD=hunter2 ETCD_DATA_DIR=volume ETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379
            export ALLOW_NONE_AUTHENTICATION=no QUARTERDECK_ENGINE=process
            playground --or-serve >line &
            until [ -s line ]; do kill -0 $!; sleep 0.05; done
            kill "$(grep -o '"pid":[0-9]*' line | cut -d: -f2)"
            wait
            cat line; ls volume
            """
        let text: String = try output(of: script)
        #expect(text.contains("ETCDCTL_USER") && text.contains("layout.json") && !text.contains("hunter2"), "\(text)")
    }

    @Test func theNodesGetMoreFilesAndTheUsersProgramsDoNot() throws {
        let script: String = """
            ulimit -Sn 300
            echo 'web: ulimit -Sn >limit.new; mv limit.new limit; exec sleep 600' >Procfile
            playground --procfile Procfile -- sh -c '
                until [ -e limit ]; do sleep 0.05; done
                echo $(cat limit) $(ulimit -Sn) $(awk "/open files/ { print \\$4 == \\$5 }" /proc/$PPID/limits)'
            """
        let text: String = try output(of: script)
        #expect(text.hasPrefix("300 300 1\n"), "\(text)")
    }

    /// systemd-tmpfiles skips a directory for which it does not get this lock.
    @Test func theTemporaryDirectoryIsLockedAgainstCleaners() throws {
        let script: String = "playground -- sh -c 'flock --nonblock quarterdeck-?????? true; echo $?'"
        #expect(try output(of: script).hasPrefix("1\n"))
    }

    @Test func aLimitOfAddressesIsNamedAndDoesNotStopADefragmentation() throws {
        let script: String = """
            playground --data-dir d -- etcdctl put a b
            (ulimit -v 100000000; "$0" utl defrag --data-dir d/n1)
            (ulimit -v 8000000; playground -- true || true)
            """
        let text: String = try output(of: script)
        #expect(text.contains("ulimit -v allows 7812 MiB"), "\(text)")
    }
}
