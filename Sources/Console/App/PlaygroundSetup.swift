import Base
import Client
import QuarterdeckPlayground
import QuarterdeckSession
import QuarterdeckSystem

/// Waits for a playground's first leader, and adds its keys and users.
struct PlaygroundSetup: PlaygroundCompanion {
    let seed: PlaygroundSeed?

    func begin(on playground: RunningPlayground) async throws {
        try await playground.survey.awaitAllFollowing()
        let client = playground.client
        try await seed?.fill(client)
        if let password = playground.access.credentials.password {
            do { try await addUsers(password: password, client) } catch let error as EtcdError {
                let remedy = error.isService(.authFailed) ? ". The data have users of their own: leave --auth out" : ""
                throw CommandFailure(description: "--auth: \(error)\(remedy)")
            }
        } else if seed == nil || seed?.snapshot != nil {
            return
        }
        // A program may ask any member first.
        for endpoint in playground.survey.endpoints.values {
            _ = try await client.get([0], options: CallOptions(endpoint: endpoint))
        }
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
