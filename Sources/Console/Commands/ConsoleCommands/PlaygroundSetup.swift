import Base
import Client
import QuarterdeckCommandKit
import QuarterdeckPlayground
import QuarterdeckSession
import QuarterdeckSystem

/// Waits for a playground's first leader, and adds its users and then its keys.
struct PlaygroundSetup: PlaygroundCompanion {
    /// Those of the flags, with the settings that the data directory remembers.
    let options: PlaygroundOptions
    /// nil also if the data directory has data.
    let seed: PlaygroundSeed?
    /// Facts about the data directory and the flags that the user should know.
    var notes: [String] = []
    /// Gets a warning that comes after the nodes have started.
    var warn: @Sendable (String) -> Void = { Say.complain($0) }

    func begin(on playground: RunningPlayground) async throws {
        // The nodes have started from it.
        if seed?.snapshot != nil { try options.directory?.finishSeeding() }
        if let password = playground.access.credentials.password {
            let result = await Result.awaiting { try await enableLogins(password: password, playground) }
            playground.host.logins?.noteEndOfSetup(hasEnabledLogins: (try? result.get()) != nil)
            try result.get()
        } else {
            try await playground.survey.awaitAllFollowing()
        }
        guard let seed, seed.snapshot == nil else { return }
        if let warning = try await seed.fill(playground.client) { warn(warning) }
        try options.directory?.finishSeeding()
        try await awaitApplied(playground)
    }

    private func enableLogins(password: String, _ playground: RunningPlayground) async throws {
        try await playground.survey.awaitAllFollowing()
        do {
            try await addUsers(password: password, playground.client)
            try await awaitApplied(playground)
        } catch let error as EtcdError where error.isService(.authFailed) {
            // Only a cluster that demands a login refuses a password.
            playground.host.logins?.noteOwnUsers()
            Say.complain("the data have their own password for root: log in with that")
        } catch let error as EtcdError {
            throw CommandFailure(description: "--auth: \(error)")
        }
    }

    /// A program may ask any member first.
    private func awaitApplied(_ playground: RunningPlayground) async throws {
        try await PlaygroundData(host: playground.host, survey: playground.survey, client: playground.client)
            .awaitApplied()
    }

    /// A playground on kept data has them already.
    private func addUsers(password: String, _ client: EtcdClient) async throws {
        let users = try await client.users()
        let roles = try await client.roles()
        for name in [PlaygroundCredentials.administrator, PlaygroundCredentials.plainUser] where !users.contains(name) {
            try await client.addUser(name, password: password)
            if !roles.contains(name) { try await client.addRole(name) }
            try await client.grantPermission(Permission(.readWrite, .from(Key([0]))), to: name)
            try await client.grantRole(name, to: name)
        }
        try await client.enableAuth()
    }
}
