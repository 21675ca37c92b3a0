// swift-tools-version: 6.2
import PackageDescription

// MARK: Names

/// The modules that the libraries offer. Each has its folder's name.
let offered: Set = [
    "Base", "Raft", "Log", "Store", "Replica", "Server", "PosixDisk", "LMDBBackend", "QuarterdeckCluster",
    "ClusterCore", "Client", "QuarterdeckClient",
]

/// Any other module has a prefix: `Wire` is `QuarterdeckWire`, and `CLMDB` is `CQuarterdeckLMDB`. SwiftPM refuses two
/// targets of one name in a build, and a program may well have its own `Wire`.
func moduleName(_ path: String) -> String {
    let folder = String(path.split(separator: "/").last ?? "")
    if offered.contains(folder) { return folder }
    let isC = folder.hasPrefix("C") && folder.dropFirst().first?.isUppercase == true
    return isC ? "CQuarterdeck" + folder.dropFirst() : "Quarterdeck" + folder
}

/// A product of another package, or one of our modules by its folder's name.
func dependency(_ name: String) -> Target.Dependency {
    let program = TargetDependencyCondition.when(traits: ["Everything", "Program", "PlantedFaults"])
    let services = TargetDependencyCondition.when(traits: ["Everything", "ServiceSupport"])
    return switch name {
    case _ where name.hasPrefix("NIO"): .product(name: name, package: "swift-nio")
    case "SwiftProtobuf": .product(name: name, package: "swift-protobuf")
    case "Algorithms": .product(name: name, package: "swift-algorithms")
    case "DequeModule", "HeapModule": .product(name: name, package: "swift-collections")
    case "Logging": .product(name: name, package: "swift-log")
    case "ArgumentParser": .product(name: name, package: "swift-argument-parser", condition: program)
    case "ServiceLifecycle": .product(name: name, package: "swift-service-lifecycle", condition: services)
    case "CoreMetrics", "MetricsTestKit": .product(name: name, package: "swift-metrics", condition: services)
    case "Tracing", "InMemoryTracing": .product(name: name, package: "swift-distributed-tracing", condition: services)
    default: .target(name: moduleName(name))
    }
}

// MARK: Settings

// Internal flags that only save time or space are in `.ci/build-program`, which first tries them on the compiler.

let isQuick = Context.environment["QUARTERDECK_QUICK"] != nil
/// The traits with the whole program. Our scripts build it with `Program`, and `swift build` with `Everything`.
let whole: Set = ["Everything", "Program"]
/// Swift 6.3 drops a loop's stores to a raw buffer if the last one is overwritten afterwards (`OptimizerProbe`). This
/// setting has no trait, so it also holds in other programs' builds.
let keepsStoresFlags = ["-Xllvm", "-sil-disable-pass=dead-store-elimination"]
let keepsStores: [SwiftSetting] = [.unsafeFlags(keepsStoresFlags, .when(configuration: .release))]
/// The tests link the modules that are shipped.
let testable: [SwiftSetting] = [.unsafeFlags(["-enable-testing"], .when(configuration: .release, traits: whole))]
let shipped = isQuick ? testable : testable + keepsStores
/// Checks of exclusive access cost most in the cores: a tenth of a list. The build with planted faults keeps them.
let core =
    shipped + [.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release, traits: whole))]
/// In the server they cost an eighth of a call's instructions. The quick build, which the tests use, keeps them.
let hot = isQuick ? shipped : core
/// Even `./run` and a debug build optimize the loops that every request or every key passes through.
let alwaysOptimized: [SwiftSetting] = [.unsafeFlags(keepsStoresFlags + ["-Xfrontend", "-O"])]
/// The tests' own code needs no optimization.
let unoptimized: [SwiftSetting] = [.unsafeFlags(["-Onone"], .when(configuration: .release))]
let plantedFaults: [SwiftSetting] = [.define("PLANTED_FAULTS", .when(traits: ["PlantedFaults"]))]
let serviceSupport: [SwiftSetting] = [.define("SERVICE_SUPPORT", .when(traits: ["Everything", "ServiceSupport"]))]
/// With jemalloc, a write takes a quarter less processor time than with glibc's allocator.
let allocator: [LinkerSetting] = [.linkedLibrary("jemalloc", .when(platforms: [.linux], configuration: .release))]
/// The program has Swift's runtime inside, so it runs where there is no Swift. Nothing looks up its symbols.
let standalone: [LinkerSetting] = [
    .unsafeFlags(
        // The static Foundation needs these two libraries, which are parts of the dynamic one.
        ["-static-stdlib", "-l_FoundationCollections", "-l_FoundationCShims", "-Xlinker", "--no-export-dynamic"],
        .when(platforms: [.linux], configuration: .release)),
    // Swift Build adds `import Foundation` to SwiftProtobuf, so the program then links all of Foundation.
    .unsafeFlags(
        ["-lCoreFoundation", "-l_FoundationICU"],
        .when(platforms: [.linux], configuration: .release, traits: ["Everything"])),
]

// MARK: Kinds of targets

func module(
    _ path: String, _ imports: [String] = [], exclude: [String] = [], settings: [SwiftSetting] = shipped,
    linker: [LinkerSetting] = []
) -> Target {
    .target(
        name: moduleName(path), dependencies: imports.map(dependency), path: "Sources/\(path)", exclude: exclude,
        swiftSettings: settings, linkerSettings: linker)
}

func cModule(_ path: String, _ imports: [String] = [], links: [String] = []) -> Target {
    module(path, imports, settings: [], linker: links.map { .linkedLibrary($0) })
}

func system(_ path: String, _ pkgConfig: String, apt: String) -> Target {
    .systemLibrary(name: moduleName(path), path: "Sources/\(path)", pkgConfig: pkgConfig, providers: [.apt([apt])])
}

/// A part of `quarterdeck-tools`.
func tool(_ path: String, _ imports: [String]) -> Target {
    .target(
        name: moduleName(path), dependencies: imports.map(dependency), path: "Tests/\(path)", swiftSettings: shipped)
}

/// Code that several modules of tests share.
func support(_ path: String, _ imports: [String] = []) -> Target {
    .target(
        name: moduleName(path), dependencies: imports.map(dependency), path: "Tests/Support/\(path)",
        swiftSettings: shipped + unoptimized)
}

func tests(
    _ name: String, in part: String = "Unit", _ imports: [String], exclude: [String] = [], settings: [SwiftSetting] = []
) -> Target {
    .testTarget(
        name: name, dependencies: (imports + ["CSerialTests", "TestNeeds", "TestSupport"]).map(dependency),
        path: "Tests/\(part)/\(name)", exclude: exclude, swiftSettings: unoptimized + settings)
}

// MARK: Targets

let engine = [
    system("ClusterCore/CISAL", "libisal", apt: "libisal-dev"),
    system("ClusterCore/CCrypt", "libcrypt", apt: "libcrypt-dev"),
    system("ClusterCore/CLMDB", "lmdb", apt: "liblmdb-dev"),
    system("ClusterCore/CNghttp2", "libnghttp2", apt: "libnghttp2-dev"),
    system("ClusterCore/COpenSSL", "libssl", apt: "libssl-dev"),
    module("ClusterCore/Base", ["CISAL", "Algorithms"], settings: core + plantedFaults + alwaysOptimized),
    module("ClusterCore/Crypto", ["COpenSSL"]),
    module("ClusterCore/Platform"),
    module("ClusterCore/Auth", ["Base", "Algorithms"], exclude: ["DESIGN.md"]),
    module("ClusterCore/BoltFile", ["Base"], exclude: ["DESIGN.md"]),
    module("ClusterCore/GRPC", ["Base", "CISAL", "CNghttp2"], exclude: ["DESIGN.md"], settings: hot),
    module("ClusterCore/Raft", ["Base", "DequeModule"], exclude: ["DESIGN.md"], settings: core),
    module(
        "ClusterCore/Store", ["Base", "CISAL", "Algorithms", "DequeModule"], exclude: ["DESIGN.md"], settings: core),
    module("ClusterCore/TLS", ["COpenSSL", "Crypto", "NIOCore", "NIOTLS"]),
    module("ClusterCore/Wire", ["Base", "SwiftProtobuf"], exclude: ["Protos", "regenerate.sh"]),
    module("ClusterCore/GatewayJSON", ["Base", "Wire"]),
    module("ClusterCore/LMDBBackend", ["Base", "CLMDB", "Platform", "Store"], settings: core),
    module("ClusterCore/Ledger", ["Base", "Wire", "DequeModule"], exclude: ["DESIGN.md"], settings: core),
    module("ClusterCore/Faults", ["Base", "Ledger"]),
    module("ClusterCore/Frames", ["Base", "Ledger"]),
    module("ClusterCore/Log", ["Base", "Raft"], exclude: ["DESIGN.md"], settings: core),
    module("ClusterCore/PosixDisk", ["Log"]),
    module(
        "ClusterCore/Replica", ["Auth", "Base", "Log", "Raft", "Store", "Algorithms", "DequeModule"],
        exclude: ["DESIGN.md"], settings: core),
    module(
        "ClusterCore/Server",
        [
            "Auth", "Base", "BoltFile", "CCrypt", "Crypto", "Faults", "Frames", "GRPC", "GatewayJSON", "LMDBBackend",
            "Ledger", "Log",
            "Platform", "PosixDisk", "Raft", "Replica", "Store", "TLS", "Wire", "Algorithms", "DequeModule", "Logging",
            "HeapModule", "NIOConcurrencyHelpers", "NIOCore", "NIOHTTP1", "NIOPosix", "NIOTLS", "NIOWebSocket",
        ], exclude: ["API/DESIGN.md", "DESIGN.md"], settings: hot),
    module(
        "ClusterCore/Simulation",
        [
            "Auth", "Base", "Log", "Platform", "Raft", "Replica", "Store", "Algorithms", "ArgumentParser",
            "DequeModule", "HeapModule",
        ], settings: shipped + plantedFaults),
    module("ClusterCore/QuarterdeckCluster", ["Base", "Raft", "Replica", "Server"]),
    module("ClusterCore/ClusterCore", ["QuarterdeckCluster"]),
]

let client = [
    module(
        "Client/Client",
        [
            "Base", "Crypto", "GRPC", "TLS", "Wire", "CoreMetrics", "Logging", "NIOConcurrencyHelpers", "NIOCore",
            "NIOPosix", "NIOTLS", "ServiceLifecycle", "Tracing",
        ], exclude: ["DESIGN.md"], settings: shipped + serviceSupport),
    module("Client/QuarterdeckClient", ["Client"]),
]

let console = [
    system("Console/Support/CYAML", "yaml-0.1", apt: "libyaml-dev"),
    cModule("Console/Support/CAllocator"),
    cModule("Console/Support/CIncluded"),
    cModule("Console/Support/CProcesses"),
    cModule("Console/Support/CNcurses", ["CProcesses"], links: ["ncursesw", "tinfo"]),
    cModule("Console/Support/CResolver", links: ["resolv"]),
    module("Console/Support/KeyIndex", ["Base", "Algorithms"], settings: core + alwaysOptimized),
    module(
        "Console/Model",
        ["Auth", "Base", "Client", "Faults", "Frames", "KeyIndex", "Ledger", "Platform", "Algorithms"]),
    module("Console/MemberLogs", ["Base", "Ledger", "Model", "Platform", "Algorithms"]),
    module("Console/Monitoring", ["Base", "Client", "Ledger", "MemberLogs", "Model", "Algorithms"]),
    module("Console/Support/Processes", ["CProcesses", "Platform", "DequeModule", "NIOCore", "NIOPosix"]),
    module("Console/Support/YAML", ["CYAML"], settings: core),
    module("Console/Shop", ["Client"]),
    module("Console/Incidents", ["Base", "MemberLogs", "Model", "Monitoring", "Algorithms"]),
    module(
        "Console/Support/Kubernetes", ["Base", "CIncluded", "Model", "Platform", "YAML"],
        exclude: ["DESIGN.md", "fields.txt", "make-fields"]),
    module("Console/Support/System", ["CIncluded", "CProcesses", "Platform", "YAML"]),
    module("Console/Support/Launch", ["Platform", "System"]),
    module("Console/Widgets", ["Base", "Model", "Algorithms"]),
    module("Console/Screens/ScreenKit", ["Base", "Ledger", "Model", "Monitoring", "Values", "Widgets", "Algorithms"]),
    module(
        "Console/Support/HTTP",
        ["Crypto", "Platform", "System", "TLS", "NIOConcurrencyHelpers", "NIOCore", "NIOHTTP1", "NIOPosix"]),
    module(
        "Console/Support/Tunnels",
        ["Base", "CProcesses", "Client", "Launch", "Ledger", "Platform", "Processes", "System", "YAML", "NIOCore"]),
    module("Console/Support/Values", ["Base", "Crypto", "GRPC", "Kubernetes", "Ledger", "Model", "Platform", "YAML"]),
    module("Console/Tools/Procfile", ["Model", "Platform", "Processes", "System"]),
    module("Console/Tools/Transfer", ["Base", "Client", "Model", "Platform", "System", "YAML"]),
    module(
        "Console/Connections",
        [
            "Base", "Client", "Crypto", "GRPC", "Ledger", "Model", "Monitoring", "Platform", "Processes", "System",
            "TLS", "Tunnels", "YAML", "NIOCore", "NIOHTTP1", "NIOPosix",
        ]),
    module(
        "Console/Screens/KeyScreens",
        [
            "Auth", "Base", "Kubernetes", "Ledger", "Model", "Monitoring", "ScreenKit", "Values", "Widgets", "YAML",
            "Algorithms", "DequeModule",
        ]),
    module(
        "Console/Screens/ClusterScreens",
        [
            "Base", "KeyScreens", "Ledger", "MemberLogs", "Model", "Monitoring", "ScreenKit", "Values", "Widgets",
            "Algorithms",
        ]),
    module(
        "Console/Screens/FailoverScreens",
        ["Base", "KeyScreens", "Ledger", "Model", "Monitoring", "ScreenKit", "Widgets"]),
    module(
        "Console/Tools/Backup",
        [
            "Base", "Client", "Connections", "Crypto", "HTTP", "Ledger", "Model", "Platform", "Processes",
            "GRPC", "Server", "Store", "System", "Transfer",
        ]),
    module(
        "Console/Tools/Rescue",
        [
            "Auth", "Base", "BoltFile", "LMDBBackend", "Log", "Model", "Platform", "PosixDisk", "Raft", "Replica",
            "Server", "Store", "System", "Algorithms",
        ], exclude: ["DESIGN.md"]),
    module("Console/Tools/Exporter", ["Base", "Client", "Connections", "Model", "Monitoring", "System"]),
    module(
        "Console/Tools/Serve",
        [
            "Base", "CProcesses", "CResolver", "Client", "Connections", "Crypto", "HTTP", "Ledger", "Model", "Platform",
            "Launch", "PosixDisk", "Replica", "Server", "System", "TLS", "YAML", "ArgumentParser", "Logging",
            "NIOConcurrencyHelpers", "NIOCore", "NIOPosix",
        ]),
    module(
        "Console/Tools/Project",
        ["Crypto", "Launch", "Model", "Platform", "Serve", "Server", "System", "TLS", "YAML"]),
    module(
        "Console/Playground",
        [
            "Base", "CProcesses", "Client", "Connections", "Crypto", "GRPC", "GatewayJSON", "HTTP", "Ledger", "Model",
            "Monitoring", "Platform", "Processes", "Raft", "Replica", "Serve", "Server", "System", "TLS", "Wire", "YAML",
            "BoltFile", "LMDBBackend", "MemberLogs", "Project", "Store", "DequeModule", "Logging",
            "NIOConcurrencyHelpers", "NIOCore", "NIOEmbedded", "NIOHTTP1", "NIOPosix",
        ]),
    module(
        "Console/Tools/ProgramTest",
        [
            "Base", "Client", "Connections", "GRPC", "Ledger", "Model", "Monitoring", "Platform", "Playground",
            "Processes", "Server", "System", "Wire",
        ]),
    module(
        "Console/Screens/UI",
        ["Base", "ClusterScreens", "FailoverScreens", "KeyScreens", "Model", "Monitoring", "ScreenKit", "Values", "Widgets"]),
    module(
        "Console/Tools/Apply",
        [
            "Backup", "Base", "Client", "Connections", "Model", "Monitoring", "Platform", "Processes", "Server",
            "System", "Tunnels", "YAML",
        ]),
    module(
        "Console/Tools/Ctl",
        [
            "Base", "Client", "Connections", "Model", "Platform", "Processes", "Rescue", "Serve", "Server", "System",
            "Transfer", "Wire",
        ]),
    module(
        "Console/Session",
        [
            "Auth", "Base", "CProcesses", "Client", "Connections", "GRPC", "HTTP", "Incidents", "Kubernetes",
            "Ledger", "Model", "Monitoring", "Platform", "Playground", "Processes", "Replica", "Server", "Simulation",
            "MemberLogs", "Store", "System", "Transfer", "Shop", "Values", "YAML", "Algorithms", "DequeModule",
        ]),
    module(
        "Console/Terminal",
        [
            "CNcurses", "CProcesses", "Connections", "KeyScreens", "Model", "Platform", "Processes", "ScreenKit",
            "Session", "System", "UI", "Widgets", "YAML",
        ]),
    module(
        "Console/Commands/CommandKit",
        [
            "Base", "CProcesses", "Client", "Connections", "Model", "Monitoring", "Platform", "Procfile", "System",
            "Transfer", "Values", "ArgumentParser",
        ]),
    module(
        "Console/Commands/ToolCommands",
        [
            "Apply", "Backup", "Base", "CProcesses", "Client", "CommandKit", "Connections", "Ctl", "Exporter", "HTTP",
            "Model", "Platform", "Playground", "Processes", "Procfile", "Replica", "Rescue", "Serve", "Server",
            "Launch", "System", "Transfer", "ArgumentParser",
        ]),
    module(
        "Console/Commands/ConsoleCommands",
        [
            "Base", "CProcesses", "Client", "CommandKit", "Connections", "HTTP", "Incidents", "KeyScreens", "Ledger",
            "Model", "Monitoring", "Platform", "Playground", "Processes", "Procfile", "ProgramTest", "Rescue",
            "ScreenKit", "Serve", "Server", "Session", "Simulation", "System", "Terminal", "Transfer", "Tunnels", "UI",
            "Launch", "MemberLogs", "Project", "Widgets", "YAML", "ArgumentParser",
        ]),
    module(
        "Console/App",
        [
            "Base", "COpenSSL", "CommandKit", "ConsoleCommands", "Ctl", "Platform", "Serve", "Session", "System",
            "ToolCommands", "ArgumentParser", "CAllocator",
        ], linker: allocator),
    .executableTarget(
        name: "quarterdeck", dependencies: [dependency("App")], path: "Sources/Console/Main", linkerSettings: standalone
    ),
]

let tools = [
    .target(name: moduleName("CSerialTests"), path: "Tests/Support/CSerialTests"),
    tool("Support/HistoryCheckers", ["Base", "Simulation"]),
    tool(
        "Campaigns/Torture",
        [
            "Base", "Client", "HistoryCheckers", "Platform", "Processes", "Server", "Simulation", "TestCertificates",
            "TestSupport", "ArgumentParser", "Logging", "NIOCore", "NIOPosix",
        ]),
    tool("Benchmarks/Load", ["Base", "GRPC", "ArgumentParser", "NIOCore", "NIOPosix"]),
    .executableTarget(
        name: "QuarterdeckTools",
        dependencies: [
            dependency("Simulation"), dependency("ArgumentParser"),
            // Without these two, the build with planted faults compiles only the cores.
            .target(name: "QuarterdeckTorture", condition: .when(traits: whole)),
            .target(name: "QuarterdeckLoad", condition: .when(traits: whole)),
        ], path: "Tests/Support/Tools"),
    .executableTarget(
        name: moduleName("Runner"), dependencies: ["Processes", "TestNeeds", "ArgumentParser"].map(dependency),
        path: "Tests/Support/Runner", swiftSettings: shipped + unoptimized),
    support("TestSupport", ["Processes", "NIOCore", "NIOPosix"]),
    support("TestNeeds", ["TestSupport"]),
    support("TestProgram", ["Processes", "TestSupport"]),
    support("TestCertificates", ["COpenSSL", "Crypto"]),
    support(
        "TestServers",
        [
            "Base", "Client", "Crypto", "GRPC", "TLS", "TestSupport", "Wire", "NIOConcurrencyHelpers", "NIOCore",
            "NIOPosix",
        ]),
    support("TestLedger", ["Base", "Ledger", "Wire", "SwiftProtobuf"]),
    support("TestSession", ["Session", "TestSupport"]),
    support("TestStore", ["Base", "Store"]),
    support("TestTime", ["System"]),
    support("RawHTTP2"),
    support("RawClient", ["Base", "GRPC", "RawHTTP2", "Wire", "NIOConcurrencyHelpers", "NIOCore", "NIOPosix"]),
]

let suites = [
    tests(
        "AppTests",
        [
            "App", "Base", "Client", "Connections", "Model", "Playground", "ScreenKit", "Serve", "Server", "Session",
            "CommandKit", "ConsoleCommands", "System", "Terminal", "ToolCommands", "UI", "Widgets", "ArgumentParser",
            "Runner", "TestServers", "Transfer", "Wire",
        ]),
    tests("ApplyTests", ["Apply", "Base", "Client", "Model", "System"]),
    tests("AuthTests", ["Auth", "Base"]),
    tests(
        "BackupTests",
        [
            "Backup", "Base", "Client", "Connections", "HTTP", "Model", "Server", "Store", "System",
            "NIOCore", "NIOPosix",
        ]),
    tests("BaseTests", ["Base"]),
    tests("BoltFileTests", ["Base", "BoltFile"]),
    tests("ClientImportTests", ["Client"], settings: [.enableUpcomingFeature("MemberImportVisibility")]),
    tests(
        "ClientTests",
        ["Base", "Client", "GRPC", "TestServers", "Wire", "NIOConcurrencyHelpers", "NIOCore", "NIOPosix"]),
    tests(
        "ConnectionsTests",
        [
            "Base", "Client", "Connections", "MemberLogs", "Model", "Monitoring", "Server", "Session", "TestServers",
            "Wire", "NIOCore", "NIOHTTP1", "NIOPosix",
        ]),
    tests(
        "DeliveryTests",
        [
            "Base", "CNghttp2", "GRPC", "Log", "Raft", "RawHTTP2", "Replica", "Server", "Store", "Wire", "Logging",
            "NIOCore", "NIOEmbedded", "SwiftProtobuf",
        ]),
    tests("ExporterTests", ["Base", "Client", "Exporter"]),
    tests("FaultsTests", ["Base", "Faults", "Ledger"]),
    tests(
        "FuzzTests",
        [
            "App", "Auth", "Base", "CNcurses", "Client", "ClusterScreens", "Connections", "Crypto", "GRPC",
            "GatewayJSON", "KeyScreens", "Kubernetes", "Log", "MemberLogs", "Model", "Monitoring", "Playground", "Raft", "Replica",
            "ScreenKit", "Serve", "Server", "Session", "Store", "TLS", "Terminal", "TestCertificates", "UI", "Widgets",
            "CommandKit", "ConsoleCommands", "Values", "Wire", "ArgumentParser", "Logging", "NIOCore", "NIOEmbedded",
            "NIOHTTP1", "NIOPosix", "TestStore",
        ], exclude: ["README.md", "Corpus"]),
    tests("GRPCTests", ["Base", "CNghttp2", "GRPC", "RawHTTP2", "Wire"]),
    tests("IncidentsTests", ["Base", "Incidents", "MemberLogs", "Model", "Monitoring"]),
    tests(
        "IntegrationTests", in: "Integration",
        [
            "Backup", "Base", "Client", "ClusterScreens", "Connections", "Crypto", "GRPC", "KeyScreens", "Model",
            "Platform", "Playground", "Processes", "RawClient", "RawHTTP2", "ScreenKit", "Server", "Session",
            "Simulation", "System", "TestCertificates", "TestProgram", "TestSession", "Torture", "Transfer", "UI",
            "Widgets", "Wire", "NIOConcurrencyHelpers", "NIOCore", "NIOPosix",
        ]),
    tests("KubernetesTests", ["Base", "Kubernetes", "Model"], exclude: ["Fixtures"]),
    tests("LMDBBackendTests", ["Base", "LMDBBackend", "Store"]),
    tests("LaunchTests", ["Launch", "System"]),
    tests("LedgerTests", ["Base", "Ledger", "TestLedger", "Wire"]),
    tests("LogTests", ["Base", "Log", "PosixDisk", "Raft"]),
    tests(
        "PlaygroundTests",
        [
            "Base", "ClusterScreens", "Connections", "MemberLogs", "Model", "Playground", "Server", "Session", "System", "Terminal",
            "TestTime", "UI", "Logging",
        ]),
    tests("ProcfileTests", ["Base", "Launch", "Procfile", "System"]),
    tests("ProgramTestTests", ["Base", "Faults", "GRPC", "ProgramTest", "Wire"]),
    tests("ProjectTests", ["Base", "Model", "Platform", "Project", "Serve", "System", "TestCertificates", "Tunnels"]),
    tests("RaftTests", ["Base", "Raft"]),
    tests("ReplicaTests", ["Auth", "Base", "Log", "Raft", "Replica", "Store"]),
    tests(
        "RescueTests",
        [
            "Auth", "Base", "BoltFile", "LMDBBackend", "Log", "Model", "Platform", "PosixDisk", "Raft", "Replica",
            "Rescue", "Server", "Store", "System",
        ]),
    tests("ServeTests", ["Base", "Model", "Platform", "Serve", "Server", "System"]),
    tests(
        "ServerTests",
        [
            "Auth", "Base", "BoltFile", "CNghttp2", "Client", "Crypto", "GRPC", "GatewayJSON", "Log", "PosixDisk",
            "QuarterdeckClient", "QuarterdeckCluster", "Raft", "RawClient", "RawHTTP2", "Replica", "Server", "Store",
            "TLS", "TestCertificates", "TestStore", "Wire", "Logging", "NIOConcurrencyHelpers", "NIOCore",
            "NIOEmbedded", "NIOPosix", "NIOTLS",
        ]),
    // `.ci/build-program --libraries` builds only this module, so it depends on both libraries.
    tests(
        "ServiceSupportTests",
        [
            "Client", "ClusterCore", "GRPC", "QuarterdeckClient", "TestServers", "Wire", "CoreMetrics",
            "InMemoryTracing", "MetricsTestKit", "NIOConcurrencyHelpers", "ServiceLifecycle", "Tracing",
        ], settings: serviceSupport),
    tests(
        "SessionTests",
        [
            "Base", "Client", "Connections", "Frames", "Incidents", "MemberLogs", "Model", "Monitoring", "Playground", "Raft",
            "ScreenKit", "Serve", "Server", "Session", "Simulation", "System", "TestLedger", "TestServers", "TestSession",
            "KeyScreens", "Ledger", "Platform", "Processes", "TestTime", "Transfer", "UI", "Widgets", "Wire",
        ]),
    tests(
        "SimulationTests",
        ["Auth", "Base", "HistoryCheckers", "Log", "Raft", "Replica", "Simulation", "Store", "TestStore"]),
    tests("StoreTests", ["Base", "Store", "TestStore"]),
    tests("SupportTests", ["Processes", "Runner"]),
    tests("SystemTests", ["Platform", "System"]),
    tests("TLSTests", ["Crypto", "TLS", "TestCertificates", "NIOCore", "NIOEmbedded", "NIOTLS"]),
    tests("TerminalTests", ["CNcurses", "Model", "Terminal", "UI", "Widgets"]),
    tests("TransferTests", ["Base", "Model", "System", "Transfer"]),
    tests("TrialTests", in: "Integration", ["Client", "TestCertificates", "TestProgram"]),
    tests("TunnelTests", ["Client", "Processes", "System", "TestCertificates", "Tunnels"]),
    tests(
        "UITests",
        [
            "Auth", "Base", "Client", "ClusterScreens", "FailoverScreens", "KeyScreens", "Ledger", "MemberLogs", "Model",
            "Monitoring", "ScreenKit", "TestLedger", "UI", "Values", "Widgets", "Wire", "YAML",
        ], exclude: ["Goldens"]),
]

/// Our scripts name the tests that they run: `StoreTests,LogTests`, or `all`. Other builds leave out
/// `IntegrationTests`, which need peers and the optimized program.
func isWanted(_ suite: Target) -> Bool {
    guard let names = Context.environment["QUARTERDECK_TESTS"] else { return suite.name != "IntegrationTests" }
    return names == "all" || names.split(separator: ",").contains(suite.name[...])
}

// MARK: Packages

/// Our scripts take only patches of the tested versions. A program that uses our libraries may take any compatible one.
let takesTestedPackages = Context.environment["QUARTERDECK_TESTED_PACKAGES"] != nil

func github(_ name: String, _ tested: Version, traits: Set<Package.Dependency.Trait> = [.defaults])
    -> Package.Dependency
{
    let versions: Range<Version> = takesTestedPackages ? .upToNextMinor(from: tested) : .upToNextMajor(from: tested)
    return .package(url: "https://github.com/\(name)", versions, traits: traits)
}

let packages = [
    github("apple/swift-nio", "2.101.2"),
    // Without its two traits: see the note on our own.
    github("apple/swift-protobuf", "1.39.0", traits: []),
    github("apple/swift-algorithms", "1.2.1"),
    github("apple/swift-collections", "1.6.0"),
    github("apple/swift-argument-parser", "1.8.2"),
    github("apple/swift-log", "1.16.2"),
    github("swift-server/swift-service-lifecycle", "2.13.0"),
    github("apple/swift-metrics", "2.13.0"),
    github("apple/swift-distributed-tracing", "1.7.3"),
]
/// The program's packages depend on these.
let indirectPackages = [
    github("apple/swift-atomics", "1.3.0"),
    github("apple/swift-numerics", "1.1.1"),
    github("apple/swift-system", "1.8.1"),
]

let package = Package(
    name: "quarterdeck",
    products: [
        .executable(name: "quarterdeck", targets: ["quarterdeck"]),
        .executable(name: "quarterdeck-tools", targets: ["QuarterdeckTools"]),
        .library(
            name: "ClusterCore",
            targets: [
                "ClusterCore", "QuarterdeckCluster", "Server", "Replica", "Store", "Raft", "Log", "Base", "PosixDisk",
                "LMDBBackend",
            ]),
        .library(name: "Client", targets: ["QuarterdeckClient", "Client"]),
    ],
    traits: [
        // Only one by default. Before Swift 6.4, several reach the compiler in random order, which causes full builds.
        .default(enabledTraits: ["Everything"]),
        .trait(name: "Everything", description: "What the programs need, and ServiceSupport."),
        .trait(name: "Program", description: "What the programs need, and nothing else."),
        .trait(
            name: "ServiceSupport",
            description: "The client works with swift-service-lifecycle, swift-metrics and swift-distributed-tracing."),
        .trait(
            name: "PlantedFaults",
            description: "The simulator can plant known faults in the engine. Never for a build that serves."),
    ],
    dependencies: packages + (takesTestedPackages ? indirectPackages : []),
    targets: engine + client + console + tools + suites.filter(isWanted),
    swiftLanguageModes: [.v6]
)
