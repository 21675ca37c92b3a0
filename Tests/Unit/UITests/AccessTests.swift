import Base
import QuarterdeckAuth
import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct AccessTests {
    enum Scene: String, CaseIterable {
        case nobody, off, on, role, test, limited, unknown, switchOn, switchOnAnew, switchOff, permission, roles, password, delete, many
    }

    static func fill(_ accounts: inout FakeAccounts) {
        func prefix(_ kind: Permission.Kind, _ text: String) -> Permission { Permission(kind, .prefix(Key(text))) }
        accounts.add(
            .addRole("builder"), .grant(prefix(.readWrite, "/locks/build/"), to: "builder"),
            .addRole("ro"), .grant(prefix(.read, "/app/"), to: "ro"),
            .addRole("web-dev"), .grant(prefix(.readWrite, "/app/web/"), to: "web-dev"), .grant(prefix(.write, "/metrics/web"), to: "web-dev"),
            .grant(Permission(.read, .bounded(start: Key("/svc/api/a"), end: Key("/svc/api/n"))), to: "web-dev"),
            .addUser("root", Secret("secret")), .grantRole("root", to: "root"),
            .addUser("web", Secret("w")), .grantRole("web-dev", to: "web"), .grantRole("ro", to: "web"),
            .addUser("ci", Secret("c")), .grantRole("builder", to: "ci"),
            .addUser("grafana", nil), .grantRole("ro", to: "grafana"),
            .addUser("new", Secret("n")))
    }

    static func play(_ scene: Scene, _ size: Size = Size(columns: 120, rows: 36), mode: WriteMode = .readWrite) -> Session {
        var session = Session(size, kind: .attached, mode: mode)
        session.tell(.cluster(session.model.cluster))
        if scene != .nobody, scene != .switchOnAnew { fill(&session.cluster.accounts) }
        if ![.nobody, .off, .switchOn, .switchOnAnew].contains(scene) {
            session.cluster.accounts.control.isEnabled = true
            session.cluster.accounts.control.you = .root
        }
        switch scene {
        case .limited:
            var own = AccessControl()
            (own.isEnabled, own.you, own.isComplete) = (true, "web", true)
            own.users = session.cluster.accounts.control.users.filter { $0.name == "web" }
            own.roles = session.cluster.accounts.control.roles.filter { $0.name != "builder" }
            own.refusals = ["list of users", "list of roles"]
            session.cluster.accounts.control = own
        case .unknown:
            var none = AccessControl()
            none.failure = "time limit passed; last: etcdserver: no leader"
            session.cluster.accounts.control = none
        case .many:
            for index in 0..<1_200 { session.cluster.accounts.control.apply(.addUser(UserName("user-\(Format3.pad(index))"), nil)) }
            for index in 1_000..<session.cluster.accounts.control.users.count { session.cluster.accounts.control.users[index].roles = nil }
        default: break
        }
        session.press(KeyPress("8"))
        session.wait(2_000)
        session.tell(.cluster(session.model.cluster))
        switch scene {
        case .role: session.press(KeyPress(.tab), KeyPress("G"))
        case .test:
            session.press(KeyPress("t"))
            session.type("/app/web/cfg/flags\n")
        case .switchOn, .switchOnAnew, .switchOff: session.press(KeyPress("O"))
        case .permission:
            session.press(KeyPress(.tab), KeyPress("G"), KeyPress("E"))
            session.type("/app/api")
        case .roles: session.press(KeyPress("j"), KeyPress("E"), KeyPress(" "), KeyPress("j"), KeyPress(" "))
        case .password:
            session.press(KeyPress("P"))
            session.type("hidden\nhid")
        case .delete: session.press(KeyPress("G"), KeyPress("D"))
        default: break
        }
        return session
    }

    @Test func rightsOfAllUsersAreSeenAtOnce() {
        let lines = Self.play(.on).grid.lines
        #expect(lines.contains { $0.cells.suffix(5) == ["grafana", "—", "r", "r", "—"] }, "it may read what is below /app/, and so /app/web/")
    }

    @Test(arguments: Scene.allCases, GoldenTests.sizes)
    func screenIsAsRecorded(scene: Scene, size: Size) {
        expectGolden(Self.play(scene, size), "access-\(scene.rawValue)-\(size.columns)x\(size.rows)")
    }

    @Test func coloursAreAsRecorded() { expectGolden(Self.play(.test, Size(columns: 80, rows: 24)).grid.styleMap, "access-test-80x24-styles") }

    @Test func everySizeIsDrawnInItsBounds() {
        for scene in Scene.allCases {
            var session = Self.play(scene, Size(columns: 80, rows: 24))
            for size in [Size(columns: 81, rows: 24), Size(columns: 100, rows: 70), Size(columns: 300, rows: 25), Size(columns: 79, rows: 5)] {
                session.act(.resized(size))
                SafetyTests.check(session.model, "\(scene) \(size)")
            }
        }
    }

    @Test func panelsTileTheBody() {
        for columns in stride(from: 80, through: 300, by: 11) {
            for rows in stride(from: 24, through: 100, by: 3) {
                let body = ScreenLayout(Size(columns: columns, rows: rows)).body
                let access = AccessLayout(body: body), leases = LeasesLayout(body: body, keyRows: 3 + rows % 40)
                for all in [[access.users, access.roles, access.rights, access.matrix, access.test], [leases.list, leases.keys, leases.groups]] {
                    let panels = all.filter { !$0.isEmpty }
                    #expect(panels.reduce(0) { $0 + $1.columns * $1.rows } == body.columns * body.rows, "\(columns)×\(rows)")
                    #expect(panels.allSatisfy { $0.intersection(body) == $0 && $0.columns >= 30 && $0.rows >= 5 }, "\(columns)×\(rows)")
                }
            }
        }
    }

    // MARK: Passwords

    @Test func aPasswordIsNeverShownOrWrittenDown() {
        var session = Self.play(.on)
        let word = "Tr0ub4dor"
        func expectHidden() {
            #expect(!session.screen.contains(word) && !session.screen.contains("Tr0"))
            for command in session.commands {
                #expect(!"\(command)".contains(word) && !String(reflecting: command).contains(word))
                #expect(command.change?.etcdctl(nil)?.contains(word) != true)
            }
        }
        session.press(KeyPress("A"))
        session.type("anna\n")
        session.type(word)
        expectHidden()
        session.type("\nwrong\n")
        #expect(
            session.screen.contains("the passwords do not match")
                && session.cluster.accounts.control.user("anna") == nil)
        session.press(.control("u"))
        session.act(.paste(word + "\n"))
        expectHidden()
        session.press(.enter)
        #expect(session.cluster.accounts.control.user("anna")?.roles == [])
        expectHidden()
        #expect(session.commands.contains { if case .access(.change(_, [.addUser("anna", Secret(word))])) = $0 { true } else { false } }, "as it was typed")
        session.press(KeyPress("i"))
        session.type("anna\n\(word)\n")
        #expect(session.commands.contains { if case .access(.logIn(_, "anna", Secret(word))) = $0 { true } else { false } })
        expectHidden()
        #expect(!"\(session.model.console.pending)".contains(word))
    }

    /// A password that is typed again after a refusal must not become commands.
    @Test func theLoginFormStaysUntilThePasswordIsAccepted() {
        var session = Self.play(.on)
        session.press(KeyPress("i"))
        session.type("\nwrong\n")
        #expect(session.screen.contains("Log in as root") && session.screen.contains("invalid user ID or password"))
        let before = session.commands.count
        session.type("OqD2K")
        #expect(session.screen.contains("•••••") && session.model.screen == .access && session.commands.count == before)
        session.press(.control("u"))
        session.type("secret\n")
        #expect(session.model.overlay == nil && session.screen.contains("logged in as root"))
    }

    @Test func aWrongPasswordAtTheStartIsAskedForAgain() {
        var session = Session(kind: .attached)
        session.tell(.accounts(.refused("root", reason: "etcdserver: authentication failed, invalid user ID or password")))
        #expect(session.screen.contains("Log in as root") && session.screen.contains("invalid user ID or password"))
        session.type("secret\n")
        #expect(session.model.overlay == nil && session.screen.contains("logged in as root"))
        // Nothing that is typed is taken away.
        session.press(KeyPress(":"))
        session.tell(.accounts(.refused("root", reason: "no")))
        #expect(session.model.overlay is Menu)
    }

    /// Keys are ignored while the form waits for the servers.
    @Test func nothingIsTypedWhileTheAnswerIsAwaited() {
        var session = Self.play(.on)
        session.press(KeyPress("i"))
        session.type("\nslow")
        let commands = update(&session.model, .key(KeyPress(.enter)), at: session.model.now)
        guard case .cluster(.access(.logIn(let request, _, _)))? = commands.last else { Issue.record("\(commands)"); return }
        session.type("2K")
        #expect(session.screen.contains("waiting for the answer") && session.model.screen == .access)
        // ^C asks over it, and no leads back to it.
        session.press(.control("c"))
        session.press(KeyPress("n"))
        #expect(session.screen.contains("waiting for the answer"))
        session.tell(.finished(CommandResult(request: request, outcome: .failed("no answer in time"))))
        #expect(session.screen.contains("Log in as root") && session.screen.contains("no answer in time") && !session.screen.contains("•"))
        session.press(.escape)
        #expect(session.model.overlay == nil)
    }

    // MARK: The switch

    @Test func authenticationGoesOnFromNothing() {
        var session = Self.play(.nobody)
        #expect(session.screen.contains("Authentication is OFF"))
        session.press(KeyPress("O"))
        #expect(session.screen.contains("the user root is added") && session.screen.contains("it gets the role root"))
        session.type("one\ntwo\n")
        #expect(session.cluster.accounts.control.isEnabled == false, "a mistake would lock everybody out")
        session.press(.control("u"))
        session.type("one\n")
        session.wait()
        #expect(session.cluster.accounts.control.isEnabled == true)
        #expect(session.screen.contains("Authentication is ON. You are root"))
    }

    @Test func aWrongPasswordOfRootLeavesItOff() {
        var session = Self.play(.switchOn)
        #expect(session.screen.contains("the user root exists") && session.screen.contains("turned off again") && session.screen.contains("a role: new"))
        session.type("wrong\n")
        #expect(session.screen.contains("root could not log in") && session.cluster.accounts.control.isEnabled == false)
        // The form is still there.
        session.type("secret\n")
        #expect(session.cluster.accounts.control.isEnabled == true && session.model.overlay == nil)
        session.wait()
        session.press(KeyPress("O"))
        session.type("y\n")
        #expect(session.cluster.accounts.control.isEnabled == true)
        session.press(.control("u"))
        session.type("off\n")
        #expect(session.cluster.accounts.control.isEnabled == false)
    }

    // MARK: Changes

    @Test func rolesArePickedAndTakenBack() {
        var session = Self.play(.on)
        func roles(_ user: UserName) -> [RoleName]? { session.cluster.accounts.control.user(user)?.roles }
        #expect(session.model.accessScreen.state.user?.name == "ci")
        session.press(KeyPress("E"), KeyPress(" "), KeyPress("j"), KeyPress(" "))
        #expect(session.screen.contains("etcdctl user revoke-role ci builder && etcdctl user grant-role ci ro"))
        session.press(.enter)
        #expect(roles("ci") == ["ro"])
        session.press(KeyPress("U"))
        #expect(roles("ci") == ["builder"])
        #expect(session.screen.contains("undone: ci has ro"))
    }

    @Test func permissionsAreGivenInTheWordsOfPeople() {
        var session = Self.play(.on)
        func rights() -> [Permission] { session.cluster.accounts.control.role("ro")?.rights ?? [] }
        session.press(KeyPress(.tab), KeyPress("j"), KeyPress("E"))
        session.type("/app/api")
        #expect(session.screen.contains("also covers /app/api2"), "a prefix without its separator gives more")
        session.type("/\n")
        #expect(rights().contains(Permission(.read, .prefix(Key("/app/api/")))))
        // One key, to be written only.
        session.press(KeyPress("E"), KeyPress(.up), KeyPress(.left), KeyPress(.up), KeyPress(.right), KeyPress(.down), KeyPress(.down))
        session.type("one\n")
        #expect(rights().contains(Permission(.write, .single(Key("one")))), "\(rights())")
        // Everything.
        session.press(KeyPress("E"), KeyPress(.up), KeyPress(.right), KeyPress(.right), KeyPress(.enter))
        #expect(rights().contains(Permission(.read, .from(Key([0])))), "\(rights())")
        for _ in 0..<3 { session.press(KeyPress("U")) }
        #expect(rights() == [Permission(.read, .prefix(Key("/app/")))])
    }

    @Test func aRoleIsNotCalledUnusedWhileUsersAreUnread() {
        var session = Self.play(.many)
        session.cluster.accounts.add(.addRole("zone"))
        session.wait(12_000)
        session.press(KeyPress(.tab), KeyPress("G"))
        #expect(session.screen.contains("its users are not known"))
        session.press(KeyPress("D"), KeyPress("y"))
        #expect(session.screen.contains("who are not known") && session.cluster.accounts.control.role("zone") != nil)
    }

    @Test func aDeletedRoleComesBackWithItsUsers() {
        var session = Self.play(.on)
        let before = session.cluster.accounts.control
        session.press(KeyPress(.tab), KeyPress("G"), KeyPress("D"))
        #expect(session.screen.contains("Revoked from web."))
        session.type("web-dev\n")
        #expect(session.cluster.accounts.control.role("web-dev") == nil && session.cluster.accounts.control.user("web")?.roles == ["ro"])
        session.press(KeyPress("U"))
        #expect(session.cluster.accounts.control.users == before.users && session.cluster.accounts.control.roles == before.roles)
    }

    @Test func whatOthersChangeIsSeen() {
        var session = Self.play(.on)
        let loads = session.commands.count { if case .access(.load) = $0 { true } else { false } }
        session.wait(25_000)
        #expect(session.commands.count { if case .access(.load) = $0 { true } else { false } } - loads <= 3, "each is an entry of the log")
        session.cluster.accounts.add(.addUser("zoe", nil))
        session.wait(12_000)
        #expect(session.screen.contains("zoe"))
    }

    @Test func theSelectedUserIsReadAlsoBeyondTheLimit() {
        var session = Self.play(.many)
        #expect(session.commands.allSatisfy { if case .access(.loadDetails) = $0 { false } else { true } })
        let last = session.cluster.accounts.control.users.count - 1
        session.cluster.accounts.control.users[last].roles = ["builder"]
        session.press(KeyPress("G"))
        session.wait(500)
        #expect(session.screen.contains("/locks/build/*"))
        #expect(session.commands.count { if case .access(.loadDetails) = $0 { true } else { false } } == 1)
    }

    // MARK: Who may do what

    @Test func keysLeadToWhoMayUseThem() {
        var session = SessionTests.at("/app/web/cfg/flags")
        Self.fill(&session.cluster.accounts)
        session.cluster.accounts.control.isEnabled = true
        session.press(KeyPress("p"))
        session.wait(500)
        #expect(session.model.screen == .access && session.model.panel == .test)
        let lines = session.grid.lines
        func row(_ user: String) -> String { lines.last { $0.contains("┃ \(user) ") || $0.contains("▸ \(user) ") } ?? "" }
        #expect(row("web").contains("yes    yes    web-dev rw /app/web/*"), "\(row("web"))")
        #expect(row("grafana").contains("yes    no     ro r /app/*"))
        #expect(row("ci").contains("no     no     it has only builder rw /locks/build/*"))
        #expect(row("root").contains("yes    yes    role root"))
        #expect(row("new").contains("it has no role"))
        session.press(KeyPress("t"), .control("u"))
        session.type("/app/")
        #expect(session.screen.contains("all keys below it"))
        let web = session.grid.lines.last { $0.contains("web ") && $0.contains("part") }
        #expect(web?.contains("yes    part   ro r /app/* + web-dev rw /app/web/*") == true, "\(web ?? "")")
    }
}

extension Model {
    fileprivate var accessScreen: AccessScreen { .seen(in: self) }
}
