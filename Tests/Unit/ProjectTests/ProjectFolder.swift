import Foundation
import QuarterdeckPlatform
import QuarterdeckSystem
import Testing

@testable import QuarterdeckProject

/// A temporary folder with a project's files, and a playground's reading of them.
final class ProjectFolder {
    let path: String = temporaryFolder().joined(path: "project-\(UUID())")

    init(_ files: [String: String] = [:]) throws {
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        for (name, text) in files { try write(text, to: name) }
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }

    func write(_ text: String, to name: String) throws {
        let file = URL(fileURLWithPath: path + "/" + name)
        try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try text.write(to: file, atomically: false, encoding: .utf8)
    }

    func given(_ file: String = "compose.yaml", _ environment: [String: String] = [:]) throws -> GivenSettings {
        try GivenSettings([], file: path + "/" + file, environment: environment)
    }

    func settings(_ file: String = "compose.yaml", _ environment: [String: String] = [:]) throws -> PlaygroundSettings {
        try PlaygroundSettings(given(file, environment), release: nil, usesTLS: false, usesAuth: false)
    }

    func refusal(_ file: String = "compose.yaml") -> String {
        #expect(throws: CommandFailure.self) { _ = try settings(file) }?.description ?? ""
    }
}
