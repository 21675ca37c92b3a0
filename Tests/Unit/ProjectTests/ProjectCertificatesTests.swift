import Foundation
import QuarterdeckTestCertificates
import Testing

@testable import QuarterdeckProject

@Suite struct ProjectCertificatesTests {
    private let folder: ProjectFolder
    private let authority: TestAuthority

    init() throws {
        folder = try ProjectFolder()
        authority = try TestAuthority(in: folder.path)
    }

    private func write(_ pair: TestAuthority.Pair, _ more: String = "") throws {
        let entries = "cert-file: \(pair.certificate), key-file: \(pair.key), trusted-ca-file: \(authority.file)"
        try folder.write("client-transport-security: {\(entries), \(more)}", to: "etcd.yml")
    }

    @Test func theNodesGetNoneOfTheFilesAndADirectoryRemembersThem() throws {
        try write(authority.issue("server", hosts: ["localhost"]), "client-cert-auth: true")
        let settings = try folder.settings("etcd.yml")
        #expect(settings.certificates?.namesClients == true && settings.certificates?.localName == "localhost")
        #expect(settings.flags.forNodes == [:])
        let again = try PlaygroundSettings(
            GivenSettings(settings.flags.lastingArguments, environment: [:]), release: nil, usesTLS: true,
            usesAuth: false)
        #expect(again.certificates == settings.certificates)
    }

    @Test func anAuthorityIsNotRememberedWithoutItsAllowedNames() throws {
        try write(authority.issue("server"), "allowed-cn: [app]")
        let settings = try folder.settings("etcd.yml")
        #expect(settings.certificates != nil && settings.flags.lastingArguments == [])
    }

    @Test func aCertificateThatNoClientCouldVerifyIsLeftOut() throws {
        let expired = try authority.issue("old", lifetime: -60)
        let client = try authority.issue("client", isForServers: false)
        var missing = expired
        missing.key = "/no/file"
        for (pair, reason) in [(expired, "has expired"), (client, "not for a server"), (missing, "/no/file: no such")] {
            try write(pair)
            let settings = try folder.settings("etcd.yml")
            #expect(settings.certificates?.paths == [authority.file] && settings.notes.joined().contains(reason))
        }
    }

    @Test func aWrongKeyOrALostRevocationListIsRefused() throws {
        var pair = try authority.issue("server")
        try write(pair, "crl-file: /no/file")
        #expect(folder.refusal("etcd.yml").contains("client-crl-file would be lost"))
        pair.key = try authority.issue("other").key
        try write(pair)
        #expect(folder.refusal("etcd.yml").contains("is not the key of"))
    }
}
