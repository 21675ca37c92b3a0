import ArgumentParser
import QuarterdeckPlatform
import QuarterdeckProcfile
import QuarterdeckSystem

/// Reads the services of a Procfile, for `run` and for a playground.
package enum ProcfileInput {
    package static let standardBasePort = 5_000

    /// Prints a remark for each line that it ignores.
    package static func read(_ path: String) throws -> Procfile {
        let file = try Procfile.read(path)
        for remark in file.remarks { Say.complain(remark.described(in: path)) }
        return file
    }

    /// Ports go by the place in the file, whichever services are chosen.
    package static func services(of file: Procfile, basePort: Int?, only: [String]) throws -> [ServiceGroup.Service] {
        let wanted = only.flatMap { $0.split(separator: ",").map { $0.trimmedOfBlanks } }.filter { !$0.isEmpty }
        let names = file.entries.map(\.name)
        if let stranger = wanted.first(where: { !names.contains($0) }) {
            throw CommandFailure(description: "there is no service \(stranger): \(names.joined(separator: ", "))")
        }
        if let basePort, basePort < 1 || basePort + 100 * (names.count - 1) > 65_535 {
            throw ValidationError(
                "--base-port \(basePort): the ports of \(names.count) services, in steps of 100, "
                    + "must lie between 1 and 65535"
            )
        }
        return file.entries.enumerated().filter { wanted.isEmpty || wanted.contains($1.name) }.map { place, entry in
            ServiceGroup.Service(name: entry.name, command: entry.command, port: basePort.map { $0 + 100 * place })
        }
    }
}
