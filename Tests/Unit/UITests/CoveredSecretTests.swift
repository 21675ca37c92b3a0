import Base
import Foundation
import QuarterdeckValues
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Each secret contains `Zq7`, so a test sees a leak without knowing how secrets are found.
@Suite struct CoveredSecretTests {
    private static let names = ["password", "DB_PASSWORD", "dbPassword", "api_key", "client-secret", "pw", "token2"]
    private static let large = Size(columns: 200, rows: 60)

    /// Values with one secret each, and the last parts of their keys.
    private static func samples(seed: UInt64, version: Int = 1) -> [(name: String, value: [UInt8])] {
        var random = Seeded(seed)
        let name = names.randomElement(using: &random)!
        let word = "Zq7v\(version)"
        let secret = word + ["", " Zq7", "#Zq7", "@Zq7:,Zq7", "üZq7"].randomElement(using: &random)!
        func quoted(_ text: String) -> String { ValueWriters.quoted(text, using: &random) }
        let pem = "-----BEGIN EC PRIVATE KEY-----\n\(word)AAAA\nZq7B\n-----END EC PRIVATE KEY-----\n"
        let json = "{\"port\":5432,\(quoted(name)):\(quoted(secret))}"
        let inner = #"{"\#(name)":"\#(secret)"}"#
        let texts = [
            json, "{\n  \"db\": [\(json)]\n}\n", "{\"inner\":\(quoted(inner))}", "{\"tls\":\(quoted(pem))}", pem,
            "{\"env\":[{\"name\":\"\(name)\",\"value\":\(quoted(secret))}]}", "{\"\(name)\":[\(quoted(secret))]}",
            "{\"url\":\(quoted("postgres://app:\(word)@db:5432/x"))}", "amqp://app:\(word)@mq/",
            "app:\(word)@tcp(db:3306)/x", "port: 5432\n\(name): \(secret)\n", "port: 5432\n\(name): !\(word)\n",
            "\(name): |\n  \(secret)\n  Zq7\nport: 5432\n", "\(name):\n- \(secret)\nport: 5432\n",
            "tls: |\n  \(pem.replacing("\n", with: "\n  "))\nport: 5432\n",
            "env:\n- name: \(name)\n  value: \(secret)\n", "[db]\r\n\(name) = \(secret)\r\nport = 5432\r\n",
            "PORT=5432\nexport \(name)=\"\(secret)\nZq7\"\n", "<db>\n <\(name)>\(secret)</\(name)>\n</db>",
            "{\"port\":5432,\"\(name)\":\"\(word)\",}",
            #"{"apiVersion":"v1","kind":"Secret","metadata":{"name":"a"},"data":{"name":"\#(word)"}}"#,
        ]
        let entry = ValueWriters.field(1, name.utf8) + ValueWriters.field(2, secret.utf8)
        let values =
            texts.map { Array($0.utf8) } + [
                ValueWriters.gzip(Array(json.utf8)), ValueWriters.field(1, 5) + ValueWriters.field(2, entry),
                [0xe9, 0x0a] + "\(name)=\(word)".utf8,
            ]
        return values.enumerated().map { ("v\($0)", $1) } + [
            (name, Array(secret.utf8)), ("secrets/db", Array(word.utf8)),
        ]
    }

    @Test(arguments: Seeds.range(20)) func aCoverKeepsLinesSyntaxAndOtherValues(seed: UInt64) throws {
        for (name, value) in Self.samples(seed: seed) {
            let covered = String(decoding: Secrets.covered(value, of: Key("/app/" + name)), as: UTF8.self)
            #expect(!covered.contains("Zq7") && covered.contains(Secrets.cover), "\(covered)")
            guard Format.isText(value) else { continue }
            #expect(covered.utf8.count { $0 == 0x0a } == value.count { $0 == 0x0a }, "\(covered)")
            #expect(
                covered.contains("5432") == value.contains(Array("5432".utf8)) || value.contains(0x5c), "\(covered)")
            guard (try? JSONSerialization.jsonObject(with: Data(value))) != nil, !value.contains(Array(",}".utf8))
            else { continue }
            #expect(!"\(try JSONSerialization.jsonObject(with: Data(covered.utf8)))".contains("Zq7"), "\(covered)")
        }
    }

    @Test(arguments: [
        "info", "http://db:5432/a@b", "password_file: /etc/pw\nmax_tokens: 5\n", "password:\nport: 1\n",
        #"{"password":"","use_token":true,"secret":null,"key":"a\/b","user":"bob"}"#, "PASSWORD=${DB_PASSWORD}\n",
        "-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----\n", "secret:\n  secretName: db\n",
    ])
    func ordinaryValuesKeepTheirBytes(text: String) {
        #expect(String(decoding: Secrets.covered(Array(text.utf8), of: Key("/app/x")), as: UTF8.self) == text)
    }

    @Test(arguments: 0..<samples(seed: 1).count) func noPanelShowsASecretUntilItIsUncovered(index: Int) {
        let versions = [1, 2].map { Self.samples(seed: UInt64(index), version: $0)[index] }
        let key = Key("/vault/" + versions[0].name)
        var session = Session(Self.large)
        for version in versions { session.cluster.put(key, version.value) }
        func expectCovered(_ keys: String, hasHint: Bool = true) {
            session.type(keys)
            session.wait(400)
            let screen = session.screen
            #expect(!screen.contains("Zq7") && !screen.contains("5a 71 37"), "\(screen)")
            if hasHint { #expect(screen.contains("u uncovers"), "\(screen)") }
        }
        expectCovered("2:go /vault/\n", hasHint: false)
        expectCovered(":go \(Format.text(key))\n")
        for _ in 0..<4 { expectCovered("m", hasHint: false) }
        expectCovered("c", hasHint: false)
        session.press(.escape)
        expectCovered("d")
        #expect(!session.screen.contains("no difference"))
        session.press(.escape)
        expectCovered("w", hasHint: false)
        let event = ReceivedEvent(
            at: session.model.now, revision: 9, isDelete: false, key: key, value: versions[1].value,
            previousValue: versions[0].value, version: 2, lease: 0)
        session.tell(.watch(WatchID(number: 1), .events([event])))
        expectCovered("")
        session.type("u")
        #expect(session.screen.contains("Zq7") && session.screen.contains("u covers"), "\(session.screen)")
        session.type("2")
        #expect(session.screen.contains("u covers"), "\(session.screen)")
        expectCovered("u")
    }

    @Test func aChangedPasswordIsInTheHistoryAndTheEditorHasItsBytes() {
        var session = Session(Self.large)
        for version in 1...2 { session.cluster.put("/db", "port: 1\npassword: Zq7v\(version)\n") }
        session.type("2:go /db\n")
        session.wait(400)
        #expect(session.screen.contains("password  (hidden) → (hidden)"), "\(session.screen)")
        #expect(session.model.keys.value.newLines == [2])
        session.type("u")
        #expect(session.screen.contains("password  Zq7v1 → Zq7v2"), "\(session.screen)")
        session.type("ue")
        #expect(session.model.keys.editor?.text.text == "port: 1\npassword: Zq7v2\n")
    }

    @Test(arguments: [false, true]) func aTableCoversPasswordsAndStillMarksTheOddOne(hasDocuments: Bool) {
        var session = Session(Self.large)
        for index in 0..<9 {
            let secret = index == 4 ? "Zq7odd" : "Zq7"
            if hasDocuments {
                session.cluster.put("/prod/s\(index)", #"{"db":{"password":"\#(secret)"}}"#)
            } else {
                session.cluster.put("/prod/s\(index)/password", secret)
            }
        }
        session.type("2:go /prod/\n")
        session.wait(400)
        let screen = session.screen
        #expect(
            !screen.contains("Zq7") && screen.contains("1 value differs") && screen.contains("u uncovers"), "\(screen)")
        session.type("u")
        #expect(session.screen.contains("Zq7odd"))
    }
}
