import Base
import Client
import QuarterdeckWire

/// `auth`, `user` and `role`.
enum AccessCommands {
    // MARK: auth

    static let auth = Command(
        use: "auth <enable or disable>", short: "Enable or disable authentication",
        subcommands: [
            Command(use: "enable", short: "Enables authentication") { invocation in
                try none(invocation, "auth enable command does not accept any arguments")
                let session = try await invocation.connect()
                do { _ = try await session.call(.authEnable, PBAuthEnableRequest(), PBAuthEnableResponse.self) } catch let failure as Failure
                    where failure.message == ServiceError.rootRoleNotExist.message
                {
                    // The role, and its grant, are all that is missing.
                    var role = PBAuthRoleAddRequest(), grant = PBAuthUserGrantRoleRequest()
                    role.name = "root"
                    (grant.user, grant.role) = ("root", "root")
                    _ = try await session.call(.roleAdd, role, PBAuthRoleAddResponse.self)
                    _ = try await session.call(.userGrantRole, grant, PBAuthUserGrantRoleResponse.self)
                    _ = try await session.call(.authEnable, PBAuthEnableRequest(), PBAuthEnableResponse.self)
                }
                session.output.line("Authentication Enabled")
            },
            Command(use: "disable", short: "Disables authentication") { invocation in
                try none(invocation, "auth disable command does not accept any arguments")
                let session = try await invocation.connect()
                _ = try await session.call(.authDisable, PBAuthDisableRequest(), PBAuthDisableResponse.self)
                session.output.line("Authentication Disabled")
            },
            Command(use: "status", short: "Returns authentication status") { invocation in
                try none(invocation, "auth status command does not accept any arguments")
                let session = try await invocation.connect()
                let answer = try await session.call(.authStatus, PBAuthStatusRequest(), PBAuthStatusResponse.self)
                try session.printer.only(answer) {
                    session.output.line("Authentication Status: \(answer.enabled)")
                    session.output.line("AuthRevision: \(answer.authRevision)")
                }
            },
        ])

    private static func none(_ invocation: Invocation, _ text: String) throws(Failure) { if !invocation.arguments.isEmpty { throw Failure(.badArguments, text) } }

    private static func count(_ invocation: Invocation, _ count: Int, _ text: String) throws(Failure) -> [String] {
        guard invocation.arguments.count == count else { throw Failure(.badArguments, text) }
        return invocation.arguments.indices.map { invocation.text($0) }
    }

    // MARK: user

    static let user = Command(
        use: "user <subcommand>", short: "User related commands",
        subcommands: [
            addUser,
            Command(use: "delete <user name>", short: "Deletes a user") { invocation in
                var request = PBAuthUserDeleteRequest()
                request.name = try count(invocation, 1, "user delete command requires user name as its argument")[0]
                let session = try await invocation.connect()
                let answer = try await session.call(.userDelete, request, PBAuthUserDeleteResponse.self)
                try session.printer.done(answer, answer.header, "User \(request.name) deleted")
            },
            getUser,
            Command(use: "list", short: "Lists all users") { invocation in
                try none(invocation, "user list command requires no arguments")
                let session = try await invocation.connect()
                let answer = try await session.call(.userList, PBAuthUserListRequest(), PBAuthUserListResponse.self)
                try session.printer.only(answer) { for user in answer.users { session.output.line(user) } }
            },
            password,
            Command(use: "grant-role <user name> <role name>", short: "Grants a role to a user") { invocation in
                let words = try count(invocation, 2, "user grant command requires user name and role name as its argument")
                var request = PBAuthUserGrantRoleRequest()
                (request.user, request.role) = (words[0], words[1])
                let session = try await invocation.connect()
                let answer = try await session.call(.userGrantRole, request, PBAuthUserGrantRoleResponse.self)
                try session.printer.done(answer, answer.header, "Role \(request.role) is granted to user \(request.user)")
            },
            Command(use: "revoke-role <user name> <role name>", short: "Revokes a role from a user") { invocation in
                let words = try count(invocation, 2, "user revoke-role requires user name and role name as its argument")
                var request = PBAuthUserRevokeRoleRequest()
                (request.name, request.role) = (words[0], words[1])
                let session = try await invocation.connect()
                let answer = try await session.call(.userRevokeRole, request, PBAuthUserRevokeRoleResponse.self)
                try session.printer.done(answer, answer.header, "Role \(request.role) is revoked from user \(request.name)")
            },
        ])

    private static let addUser = Command(
        use: "add <user name or user:password> [options]", short: "Adds a new user",
        flags: [
            Flag("interactive", .bool, "true", "Read password from stdin instead of interactive terminal"),
            Flag("new-user-password", .string, "Supply password from the command line flag"),
            Flag("no-password", "Create a user without password (CN based auth only)"),
        ],
        run: { invocation in
            let word = try count(invocation, 1, "user add command requires user name as its argument")[0], flags = invocation.flags
            var request = PBAuthUserAddRequest()
            request.name = word
            request.options.noPassword = flags.bool("no-password")
            if !request.options.noPassword {
                if !flags.text("new-user-password").isEmpty {
                    request.password = flags.text("new-user-password")
                } else if let colon = word.firstIndex(of: ":") {
                    (request.name, request.password) = (String(word[..<colon]), String(word[word.index(after: colon)...]))
                    if request.name.isEmpty { throw Failure(.badArguments, "empty user name is not allowed") }
                } else {
                    request.password = try newPassword(of: word, invocation)
                }
            }
            let session = try await invocation.connect()
            let answer = try await session.call(.userAdd, request, PBAuthUserAddResponse.self)
            try session.printer.done(answer, answer.header, "User \(request.name) created")
        })

    private static let password = Command(
        use: "passwd <user name> [options]", short: "Changes password of user",
        flags: [Flag("interactive", .bool, "true", "If true, read password from stdin instead of interactive terminal")],
        run: { invocation in
            var request = PBAuthUserChangePasswordRequest()
            request.name = try count(invocation, 1, "user passwd command requires user name as its argument")[0]
            request.password = try newPassword(of: request.name, invocation)
            let session = try await invocation.connect()
            let answer = try await session.call(.userChangePassword, request, PBAuthUserChangePasswordResponse.self)
            try session.printer.done(answer, answer.header, "Password updated")
        })

    /// From the terminal, twice; with `--interactive=false` the first word of standard input.
    private static func newPassword(of user: String, _ invocation: Invocation) throws(Failure) -> String {
        guard invocation.flags.bool("interactive") else { return StandardInput.line().flatMap { $0.split(whereSeparator: \.isWhitespace).first.map(String.init) } ?? "" }
        func ask(_ prompt: String) throws(Failure) -> String {
            do throws(Failure) { return try invocation.ask(prompt) } catch {
                throw Failure(
                    .badArguments, "failed to ask password: \(error.message ?? "")",
                    hint: "without a terminal: --new-user-password, or --interactive=false and the password on standard input")
            }
        }
        let first = try ask("Password of \(user): ")
        if first.isEmpty { throw Failure(.badArguments, "empty password") }
        guard try ask("Type password of \(user) again for confirmation: ") == first else { throw Failure(.badArguments, "given passwords are different") }
        return first
    }

    private static let getUser = Command(
        use: "get <user name> [options]", short: "Gets detailed information of a user", flags: [Flag("detail", "Show permissions of roles granted to the user")],
        run: { invocation in
            var request = PBAuthUserGetRequest()
            request.name = try count(invocation, 1, "user get command requires user name as its argument")[0]
            let session = try await invocation.connect(), output = session.output
            let answer = try await session.call(.userGet, request, PBAuthUserGetResponse.self)
            guard invocation.flags.bool("detail") else {
                return try session.printer.only(answer) {
                    output.line("User: \(request.name)")
                    output.line("Roles:" + answer.roles.map { " " + $0 }.joined())
                }
            }
            output.line("User: \(request.name)")
            for role in answer.roles {
                output.line()
                var request = PBAuthRoleGetRequest()
                request.role = role
                try session.printer.print(try await session.call(.roleGet, request, PBAuthRoleGetResponse.self), role: role)
            }
        })

    // MARK: role

    static let role = Command(
        use: "role <subcommand>", short: "Role related commands",
        subcommands: [
            Command(use: "add <role name>", short: "Adds a new role") { invocation in
                var request = PBAuthRoleAddRequest()
                request.name = try count(invocation, 1, "role add command requires role name as its argument")[0]
                let session = try await invocation.connect()
                let answer = try await session.call(.roleAdd, request, PBAuthRoleAddResponse.self)
                try session.printer.done(answer, answer.header, "Role \(request.name) created")
            },
            Command(use: "delete <role name>", short: "Deletes a role") { invocation in
                var request = PBAuthRoleDeleteRequest()
                request.role = try count(invocation, 1, "role delete command requires role name as its argument")[0]
                let session = try await invocation.connect()
                let answer = try await session.call(.roleDelete, request, PBAuthRoleDeleteResponse.self)
                try session.printer.done(answer, answer.header, "Role \(request.role) deleted")
            },
            Command(use: "get <role name>", short: "Gets detailed information of a role") { invocation in
                var request = PBAuthRoleGetRequest()
                request.role = try count(invocation, 1, "role get command requires role name as its argument")[0]
                let session = try await invocation.connect()
                try session.printer.print(try await session.call(.roleGet, request, PBAuthRoleGetResponse.self), role: request.role)
            },
            Command(use: "list", short: "Lists all roles") { invocation in
                try none(invocation, "role list command requires no arguments")
                let session = try await invocation.connect()
                try session.printer.print(try await session.call(.roleList, PBAuthRoleListRequest(), PBAuthRoleListResponse.self))
            },
            grantPermission,
            revokePermission,
        ])

    private static let grantPermission = Command(
        use: "grant-permission [options] <role name> <permission type> <key> [endkey]", short: "Grants a key to a role",
        flags: [
            Flag("prefix", "grant a prefix permission"),
            Flag("from-key", "grant a permission of keys that are greater than or equal to the given key using byte compare"),
        ],
        run: { invocation in
            let words = invocation.arguments
            if words.count < 3 { throw Failure(.badArguments, "role grant command requires role name, permission type, and key [endkey] as its argument") }
            let kinds: [String: PBPermission.TypeEnum] = ["READ": .read, "WRITE": .write, "READWRITE": .readwrite]
            var request = PBAuthRoleGrantPermissionRequest()
            request.name = invocation.text(0)
            guard let kind = kinds[invocation.text(1).uppercased()] else {
                throw Failure(.badArguments, "invalid permission type: \(invocation.text(1))", hint: "there are read, write and readwrite")
            }
            let (key, end) = try range(words[2...], invocation.flags)
            request.perm.permType = kind
            request.perm.key = .init(key)
            request.perm.rangeEnd = .init(end)
            let session = try await invocation.connect()
            let answer = try await session.call(.roleGrantPermission, request, PBAuthRoleGrantPermissionResponse.self)
            try session.printer.done(answer, answer.header, "Role \(request.name) updated")
        })

    private static let revokePermission = Command(
        use: "revoke-permission <role name> <key> [endkey]", short: "Revokes a key from a role",
        flags: [
            Flag("prefix", "revoke a prefix permission"),
            Flag("from-key", "revoke a permission of keys that are greater than or equal to the given key using byte compare"),
        ],
        run: { invocation in
            let words = invocation.arguments
            if words.count < 2 { throw Failure(.badArguments, "role revoke-permission command requires role name and key [endkey] as its argument") }
            var request = PBAuthRoleRevokePermissionRequest()
            request.role = invocation.text(0)
            let (key, end) = try range(words[1...], invocation.flags)
            request.key = .init(key)
            request.rangeEnd = .init(end)
            let session = try await invocation.connect()
            let answer = try await session.call(.roleRevokePermission, request, PBAuthRoleRevokePermissionResponse.self)
            let typed = invocation.text(1), last = String(decoding: end, as: UTF8.self)
            let what = end.isEmpty ? "key \(typed)" : end == [0] ? "range [\(typed), <open ended>" : "range [\(typed), \(last))"
            try session.printer.done(answer, answer.header, "Permission of \(what) is revoked from role \(request.role)")
        })

    /// The keys that a permission is about.
    private static func range(_ words: ArraySlice<[UInt8]>, _ flags: FlagSet) throws(Failure) -> (key: [UInt8], end: [UInt8]) {
        let key = words[words.startIndex], isPrefix = flags.bool("prefix"), isFrom = flags.bool("from-key")
        if isPrefix, isFrom, key.isEmpty || words.count == 1 { throw Failure(.badArguments, "--from-key and --prefix flags are mutually exclusive") }
        // A permission cannot be on the empty key: this is what it means.
        if key.isEmpty { return ([0], isPrefix || isFrom ? [0] : []) }
        guard words.count > 1 else { return (key, isPrefix ? KeyRange.prefixEnd(key) ?? [0] : isFrom ? [0] : []) }
        if isPrefix { throw Failure(.badArguments, "unexpected endkey argument with --prefix flag") }
        if isFrom { throw Failure(.badArguments, "unexpected endkey argument with --from-key flag") }
        return (key, words[words.startIndex + 1])
    }
}
