import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// The file in which `backup` keeps its state for the console and the exporter.
extension BackupState {
    package static var standardFolder: String { Paths.state() + "/backups" }

    package static func path(_ cluster: UInt64, in folder: String) -> String {
        folder + "/" + Hexadecimal.text(cluster, digits: 16) + ".json"
    }

    /// nil: no backup was ever made from here, or a later version has written the file.
    package static func read(_ cluster: UInt64, in folder: String = standardFolder) -> BackupState? {
        guard let data = FileManager.default.contents(atPath: path(cluster, in: folder)),
            let state = try? JSONDecoder().decode(BackupState.self, from: data), state.version <= currentVersion
        else { return nil }
        return state
    }
}
