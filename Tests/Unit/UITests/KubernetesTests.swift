import Base
import Foundation
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// What API servers stored, as a person meets it: read, edited, compared and counted.
@Suite struct KubernetesObjectTests {
    private static let web = "/registry/deployments/default/web"

    /// Of the fixtures of `KubernetesTests`.
    private static func value(_ key: String, _ file: String = "kubernetes-1.34") throws -> [UInt8] {
        let folder = ((#filePath as NSString).deletingLastPathComponent as NSString).deletingLastPathComponent
        let text = try String(contentsOfFile: folder + "/KubernetesTests/Fixtures/\(file).tsv", encoding: .utf8)
        let line = try #require(text.split(separator: "\n").first { $0.hasPrefix(key + "\t") })
        return Array(try #require(Data(base64Encoded: String(line.split(separator: "\t")[1]))))
    }

    private static func session(_ key: String = web, _ file: String = "kubernetes-1.34", mode: WriteMode = .readWrite, _ size: Size = Size(columns: 120, rows: 36)) throws
        -> Session
    {
        var session = Session(size, kind: .attached, mode: mode)
        session.cluster.put(Key(key), try value(key, file))
        session.cluster.changes = []
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("2"))
        session.wait()
        session.press(KeyPress(":"))
        session.type("go \(key)\n")
        session.wait(400)
        return session
    }

    @Test func anObjectIsShownAsYAML() throws {
        var session = try Self.session()
        #expect(session.screen.contains("yaml · ") && session.screen.contains("kind: Deployment") && session.screen.contains("  name: web"))
        expectGolden(session, "kubernetes-value-120x36")
        session.press(KeyPress("m"))
        #expect(session.screen.contains("hex · ") && session.screen.contains("6b 38 73 00"))
        session.press(KeyPress("m"), KeyPress("m"))
        #expect(session.screen.contains("yaml · "))
    }

    private static func replaceReplicas(_ session: inout Session, with text: String) throws {
        session.press(KeyPress("e"))
        let lines = try #require(session.model.keys.editor).text.lines
        let line = try #require(lines.firstIndex { String($0) == "  replicas: 3" })
        for _ in 0..<line { session.press(.down) }
        session.press(.end)
        session.press(.backspace)
        session.type(text)
        session.wait(400)
    }

    @Test func anEditAsksAndWritesWhatTheAPIServerStores() throws {
        var session = try Self.session()
        let original = try Self.value(Self.web)
        try Self.replaceReplicas(&session, with: "5")
        #expect(session.screen.contains("valid Deployment · apps/v1 · stored as protobuf"))
        session.press(.control("s"))
        #expect(
            session.screen.contains("this bypasses the Kubernetes API server")
                && session.screen.contains("−   replicas: 3") && session.screen.contains("+   replicas: 5"))
        #expect(session.cluster.entry(Key(Self.web))?.value == original, "nothing is written before the answer")
        session.press(KeyPress("y"))
        let written = try #require(session.cluster.entry(Key(Self.web))).value
        #expect(written.count == original.count && written != original && written.starts(with: Array("k8s\0".utf8)))
        session.wait(400)
        #expect(session.screen.contains("spec.replicas  3 → 5"), "the history says what changed")
        session.type("Uy")
        #expect(session.cluster.entry(Key(Self.web))?.value == original)
    }

    @Test func deletingAndRestoringSayWhatTheyGoPast() throws {
        var session = try Self.session()
        session.press(KeyPress("D"))
        #expect(session.screen.contains("No finalizer runs"))
        session.press(KeyPress("n"))
        let original = try Self.value(Self.web)
        try Self.replaceReplicas(&session, with: "5")
        session.press(.control("s"), KeyPress("y"))
        session.wait(400)
        session.press(KeyPress("t"), KeyPress("j"), KeyPress("R"))
        #expect(
            session.screen.contains("this bypasses the Kubernetes API server")
                && session.cluster.entry(Key(Self.web))?.value != original)
        session.press(KeyPress("y"))
        #expect(session.cluster.entry(Key(Self.web))?.value == original)
        var other = SessionTests.at("/app/web/cfg/motd")
        other.press(KeyPress("D"))
        #expect(other.screen.contains("1 key will be deleted") && !other.screen.contains("API server"))
    }

    @Test func aWrongEditIsRefusedWithItsLine() throws {
        var session = try Self.session()
        try Self.replaceReplicas(&session, with: "x")
        #expect(session.screen.contains("replicas: a whole number belongs here"))
        session.press(.control("s"))
        #expect(session.screen.contains("not written: line ") && session.model.keys.editor != nil)
        #expect(!session.commands.contains { $0.changesCluster })
    }

    @Test func whatOthersChangedIsMergedByTheLinesOfTheYAML() throws {
        var session = try Self.session()
        var other = try Self.session()
        try Self.replaceReplicas(&other, with: "7")
        other.press(.control("s"), KeyPress("y"))
        let theirs = try #require(other.cluster.entry(Key(Self.web))).value

        session.press(KeyPress("e"))
        let line = try #require(session.model.keys.editor!.text.lines.firstIndex { String($0) == "  revisionHistoryLimit: 4" })
        for _ in 0..<line { session.press(.down) }
        session.press(.end)
        session.type("2")
        session.meanwhile { $0.put(Key(Self.web), theirs) }
        session.press(.control("s"))
        #expect(session.screen.contains("1 conflict") && session.screen.contains("The changes merge cleanly."))
        session.press(KeyPress("m"))
        session.press(.control("s"), KeyPress("y"))
        session.wait(400)
        let text = try #require(session.model.keys.value.object).yaml.text
        #expect(text.contains("  replicas: 7\n") && text.contains("  revisionHistoryLimit: 42\n"))
    }

    @Test func theEditorOfTheUserGetsYAML() throws {
        var session = try Self.session()
        session.press(KeyPress("v"))
        guard case .openEditor(let id, let content, "yaml", _)? = session.consoleCommands.last else { Issue.record("\(String(describing: session.consoleCommands.last))"); return }
        let text = String(decoding: content, as: UTF8.self)
        session.tell(.editorClosed(id, content: Array(text.replacing("replicas: 3", with: "replicas: 4").utf8), message: nil))
        #expect(session.screen.contains("this bypasses the Kubernetes API server"))
        session.press(KeyPress("y"))
        session.wait(400)
        #expect(try #require(session.model.keys.value.object).yaml.text == text.replacing("replicas: 3", with: "replicas: 4"))
    }

    @Test func anEncryptedValueIsNamedAndNotEdited() throws {
        var session = try Self.session("/registry/secrets/default/s", "kubernetes-1.34-cbor-encrypted")
        #expect(session.screen.contains("provider: aescbc") && session.screen.contains("key: key1"))
        session.press(KeyPress("e"))
        #expect(session.screen.contains("this value is encrypted") && session.model.keys.editor == nil)
    }

    @Test func whatADecoderPrintedIsShownFirst() throws {
        var session = SessionTests.at("/app/web/cfg/motd")
        let revision = session.model.keys.value.current!.summary.modRevision
        session.tell(.decoded(DecodedValue(key: Key("/app/web/cfg/motd"), modRevision: revision, text: Array("a decoded line\n".utf8))))
        #expect(session.screen.contains("decoder · ") && session.screen.contains("a decoded line"))
        session.press(KeyPress("m"))
        #expect(session.screen.contains("Welcome aboard."))
        session.tell(.decoded(DecodedValue(key: Key("/app/web/cfg/motd"), modRevision: revision, text: nil, failure: "decoder: exit 1")))
        #expect(session.screen.contains("decoder: exit 1"))
    }

    // MARK: Sizes

    private static func count(_ share: Int64 = 100) -> RegistryCount {
        var count = RegistryCount()
        let kinds: [(String, Int, Int64, Int, Int64)] = [
            ("pods", 4_120, 61_800_000, 310, 4_650_000), ("secrets", 900, 24_300_000, 0, 0), ("events", 21_000, 18_900_000, 9_000, 8_100_000),
            ("configmaps", 640, 9_600_000, 2, 64_000),
            ("rolls.example.com", 12, 7_200_000, 12, 7_200_000), ("leases.coordination.k8s.io", 210, 84_000, 1, 400), ("nodes", 200, 2_400_000, 0, 0),
        ]
        for (resource, objects, bytes, fresh, freshBytes) in kinds {
            var kind = RegistryCount.Kind(resource: resource, directory: Key("/registry/\(resource)/"))
            if resource == "pods" {
                kind.namespaces = ([("kube-system", 4_000, 60_000_000), ("default", 120, 1_800_000)] as [(String, Int, Int64)]).map { name, objects, bytes in
                    var namespace = RegistryCount.Namespace(name: name)
                    (namespace.objects, namespace.bytes) = (objects, bytes)
                    return namespace
                }
            }
            (kind.objects, kind.bytes, kind.freshObjects, kind.freshBytes) = (objects, bytes, fresh, freshBytes)
            count.kinds.append(kind)
        }
        count.largest = (0..<40).map {
            RegistryCount.Object(
                key: Key("/registry/example.com/rolls/default/roll-\($0)"), bytes: 1_400_000 - $0 * 30_000)
        }
        (count.counted, count.total, count.isFinished) = (27_082 * share / 100, 27_082, share == 100)
        return count
    }

    private static func counted(_ size: Size = Size(columns: 120, rows: 36)) -> Session {
        var session = Session(size, kind: .attached)
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("%"), KeyPress("c"))
        session.tell(.registry(count(40)))
        session.tell(.registry(count()))
        return session
    }

    @Test(arguments: GoldenTests.sizes) func sizesAreAsRecorded(size: Size) {
        expectGolden(Self.counted(size), "kubernetes-\(size.columns)x\(size.rows)")
    }

    @Test func countingStartsStopsAndFails() {
        var session = Session(Size(columns: 120, rows: 36), kind: .attached)
        session.press(KeyPress("%"))
        #expect(session.screen.contains("reads all values below /registry/ once") && session.commands.isEmpty, "nothing is read before somebody asks")
        session.press(KeyPress("c"))
        #expect(session.commands == [.registry(.count(prefix: Key("/registry/")))])
        session.tell(.registry(Self.count(40)))
        #expect(session.screen.contains("40% · 10,832 objects…"))
        session.press(KeyPress("c"))
        #expect(session.commands.last == .registry(.stop) && session.screen.contains("stopped at 40%"))
        session.tell(.registry(Self.count(60)))
        #expect(session.screen.contains("stopped at 40%"), "what is still on its way changes nothing")
        session.press(KeyPress("c"))
        var failed = RegistryCount()
        failed.failure = "permission denied"
        session.tell(.registry(failed))
        #expect(session.screen.contains("not counted: permission denied"))
        session.press(KeyPress("p"), .control("u"))
        session.type("/k8s\n")
        #expect(session.commands.last == .registry(.count(prefix: Key("/k8s/"))))
    }

    @Test func eventsAndLeasesStandApart() {
        var session = Self.counted()
        let screen = RegistryScreen.seen(in: session.model)
        #expect(screen.kinds.map(\.resource) == ["pods", "secrets", "configmaps", "rolls.example.com", "nodes", "events", "leases.coordination.k8s.io"])
        session.press(KeyPress("s"))
        #expect(RegistryScreen.seen(in: session.model).kinds.map(\.resource).first == "rolls.example.com", "the fastest growing comes first")
    }

    @Test func aKindOpensIntoItsNamespaces() {
        var session = Self.counted()
        session.press(.enter)
        #expect(session.screen.contains("▾ pods") && session.screen.contains("    kube-system"))
        session.press(KeyPress("j"), KeyPress("j"), KeyPress(.enter))
        #expect(session.model.screen == .keys && session.model.keys.reveal == Key("/registry/pods/default/"))
    }

    @Test func enterShowsTheLargestInKeys() {
        var session = Self.counted()
        session.press(KeyPress(.tab), KeyPress("j"), KeyPress(.enter))
        #expect(session.model.screen == .keys && session.model.keys.reveal == Key("/registry/example.com/rolls/default/roll-1"))
    }
}
