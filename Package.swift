// swift-tools-version: 6.1
import PackageDescription

/// A module has the name of its folder, with `Quarterdeck` before it where no library product offers it: SwiftPM compares the names of all targets in a
/// graph of packages, used or not, and a program may well have a module called `Wire` or `UI`.
func core(_ name: String, _ dependencies: [Target.Dependency] = []) -> Target { target(name, in: "ClusterCore", dependencies) }

func target(_ name: String, in group: String, _ dependencies: [Target.Dependency] = []) -> Target {
    let folder = name.hasPrefix("Quarterdeck") && !umbrellas.contains(name) ? String(name.dropFirst("Quarterdeck".count)) : name
    return .target(name: name, dependencies: dependencies, path: "Sources/\(group)/\(folder)", exclude: excluded(folder))
}

/// Each imports all that a library product shows.
let umbrellas = ["QuarterdeckCluster", "ClusterCore", "QuarterdeckClient"]

/// Files that live beside the code for people, not for the compiler.
func excluded(_ target: String) -> [String] {
    switch target {
    case "Raft", "Log", "Store", "Auth", "Replica", "GRPC", "BoltFile", "UI": ["DESIGN.md"]
    case "Server": ["DESIGN.md", "API/DESIGN.md"]
    case "Wire": ["Protos", "regenerate.sh"]
    case "Kubernetes": ["DESIGN.md", "fields.txt", "make-fields"]
    default: []
    }
}

func tests(_ name: String, _ dependencies: [Target.Dependency], exclude: [String] = [], settings: [SwiftSetting] = []) -> Target {
    .testTarget(name: name, dependencies: dependencies, path: "Tests/\(name)", exclude: exclude, swiftSettings: settings)
}

let nio: [Target.Dependency] = [
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "NIOPosix", package: "swift-nio"),
    .product(name: "NIOConcurrencyHelpers", package: "swift-nio"),
]

/// The traits with which the client works with what other services use.
let serviceSupport: Set<String> = ["Everything", "ServiceSupport"]

/// Binary searches among them.
let algorithms = Target.Dependency.product(name: "Algorithms", package: "swift-algorithms")

/// A product that only the programs and their tests need. Whoever uses a library without these traits gets no such package.
func ofConsole(_ product: String, _ package: String) -> Target.Dependency { .product(name: product, package: package, condition: .when(traits: programs)) }

let programs: Set<String> = ["Everything", "Program", "PlantedFaults"]

let package = Package(
    name: "quarterdeck",
    platforms: [.macOS(.v15)],
    products: [
        .executable(name: "quarterdeck", targets: ["quarterdeck"]),
        .executable(name: "simulate", targets: ["QuarterdeckSimulate"]),
        .executable(name: "torture", targets: ["QuarterdeckTorture"]),
        .executable(name: "benchmark-load", targets: ["QuarterdeckBenchmarkLoad"]),
        .executable(name: "benchmark-outages", targets: ["QuarterdeckBenchmarkOutages"]),
        .library(name: "ClusterCore", targets: ["ClusterCore", "QuarterdeckCluster", "Server", "Replica", "Store", "Raft", "Log", "Base", "PosixDisk", "LMDBBackend"]),
        .library(name: "Client", targets: ["QuarterdeckClient", "Client"]),
    ],
    traits: [
        // Never more than one by default: before Swift 6.4 the compiler gets their names in random order, and each build may be a full one.
        .default(enabledTraits: ["Everything"]),
        .trait(name: "Everything", description: "What the programs need, and ServiceSupport."),
        .trait(name: "Program", description: "What the programs need, and nothing else."),
        .trait(name: "ServiceSupport", description: "The client works with swift-service-lifecycle, swift-metrics and swift-distributed-tracing."),
        .trait(name: "PlantedFaults", description: "Lets the simulator plant known faults in the engine, to prove that it notices them. Never for a build that serves."),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        // Without its two traits: SwiftPM 6.3 tells the compiler the names of several in random order, and then compiles the package anew.
        .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0", traits: []),
        .package(url: "https://github.com/apple/swift-algorithms", from: "1.2.1"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
    ],
    targets: [
        // MARK: ClusterCore: pure cores
        .target(name: "Base", dependencies: ["CQuarterdeckISAL", algorithms], path: "Sources/ClusterCore/Base", swiftSettings: [.define("PLANTED_FAULTS", .when(traits: ["PlantedFaults"]))]),
        core("Raft", ["Base", .product(name: "DequeModule", package: "swift-collections")]),
        core("Log", ["Base", "Raft"]),
        core("Store", ["Base", "CQuarterdeckISAL", algorithms, .product(name: "DequeModule", package: "swift-collections")]),
        core("QuarterdeckBoltFile", ["Base"]),
        core("QuarterdeckAuth", ["Base", algorithms]),
        core("Replica", ["Base", algorithms, "Raft", "Log", "Store", "QuarterdeckAuth", .product(name: "DequeModule", package: "swift-collections")]),

        // MARK: ClusterCore: the outside
        .systemLibrary(name: "CQuarterdeckISAL", path: "Sources/ClusterCore/CISAL", pkgConfig: "libisal", providers: [.apt(["libisal-dev"])]),
        .systemLibrary(name: "CQuarterdeckCrypt", path: "Sources/ClusterCore/CCrypt", pkgConfig: "libcrypt", providers: [.apt(["libcrypt-dev"]), .brew(["libxcrypt"])]),
        .systemLibrary(name: "CQuarterdeckLMDB", path: "Sources/ClusterCore/CLMDB", pkgConfig: "lmdb", providers: [.apt(["liblmdb-dev"])]),
        .systemLibrary(name: "CQuarterdeckNghttp2", path: "Sources/ClusterCore/CNghttp2", pkgConfig: "libnghttp2", providers: [.apt(["libnghttp2-dev"])]),
        .systemLibrary(name: "CQuarterdeckOpenSSL", path: "Sources/ClusterCore/COpenSSL", pkgConfig: "libssl", providers: [.apt(["libssl-dev"]), .brew(["openssl"])]),
        core("QuarterdeckPlatform"),
        core("QuarterdeckCrypto", ["CQuarterdeckOpenSSL"]),
        core("QuarterdeckTLS", ["CQuarterdeckOpenSSL", "QuarterdeckCrypto", .product(name: "NIOCore", package: "swift-nio"), .product(name: "NIOTLS", package: "swift-nio")]),
        core("PosixDisk", ["Base", "Log"]),
        core("LMDBBackend", ["QuarterdeckPlatform", "Base", "Store", "CQuarterdeckLMDB"]),
        core("QuarterdeckWire", ["Base", .product(name: "SwiftProtobuf", package: "swift-protobuf")]),
        core("QuarterdeckGRPC", ["Base", "CQuarterdeckNghttp2", "CQuarterdeckISAL"]),
        core("QuarterdeckGatewayJSON", ["Base", "QuarterdeckWire"]),
        core("Server", [
            "QuarterdeckPlatform", algorithms, "Base", "Raft", "Log", "Store", "QuarterdeckAuth", "QuarterdeckBoltFile", "Replica", "QuarterdeckWire", "QuarterdeckGatewayJSON", "QuarterdeckGRPC", "QuarterdeckCrypto", "QuarterdeckTLS", "PosixDisk", "LMDBBackend", "CQuarterdeckCrypt",
                .product(name: "Logging", package: "swift-log"),
                .product(name: "DequeModule", package: "swift-collections"),
            .product(name: "NIOHTTP1", package: "swift-nio"), .product(name: "NIOWebSocket", package: "swift-nio"), .product(name: "NIOTLS", package: "swift-nio"),
        ] + nio),

        core("QuarterdeckCluster", ["Server", "Replica", "Store", "Raft", "Log", "Base", "PosixDisk", "LMDBBackend"]),
        core("ClusterCore", ["QuarterdeckCluster"]),

        // MARK: Client
        .target(name: "Client", dependencies: [
            "Base", "QuarterdeckWire", "QuarterdeckGRPC", "QuarterdeckCrypto", "QuarterdeckTLS", .product(name: "NIOTLS", package: "swift-nio"),
            .product(name: "Logging", package: "swift-log"),
            .product(name: "ServiceLifecycle", package: "swift-service-lifecycle", condition: .when(traits: serviceSupport)),
            .product(name: "CoreMetrics", package: "swift-metrics", condition: .when(traits: serviceSupport)),
            .product(name: "Tracing", package: "swift-distributed-tracing", condition: .when(traits: serviceSupport)),
        ] + nio, path: "Sources/Client/Client", exclude: ["DESIGN.md"], swiftSettings: [.define("SERVICE_SUPPORT", .when(traits: serviceSupport))]),
        target("QuarterdeckClient", in: "Client", ["Base", "Client"]),

        // MARK: Console
        .target(name: "CQuarterdeckNcurses", dependencies: ["CQuarterdeckProcesses"], path: "Sources/Console/CNcurses", linkerSettings: [.linkedLibrary("ncursesw"), .linkedLibrary("tinfo")]),
        .systemLibrary(name: "CQuarterdeckYAML", path: "Sources/Console/CYAML", pkgConfig: "yaml-0.1", providers: [.apt(["libyaml-dev"]), .brew(["libyaml"])]),
        .target(name: "CQuarterdeckResolver", path: "Sources/Console/CResolver", linkerSettings: [.linkedLibrary("resolv")]),
        .target(name: "CQuarterdeckProcesses", path: "Sources/Console/CProcesses"),
        .target(name: "CQuarterdeckIncluded", path: "Sources/Console/CIncluded"),
        .target(name: "CQuarterdeckAllocator", path: "Sources/Console/CAllocator"),
        target("QuarterdeckProcesses", in: "Console", ["QuarterdeckPlatform", "CQuarterdeckProcesses", .product(name: "DequeModule", package: "swift-collections")] + nio),
        target("QuarterdeckSystem", in: "Console", ["QuarterdeckPlatform", "CQuarterdeckIncluded", "CQuarterdeckProcesses", "CQuarterdeckYAML"]),
        target("QuarterdeckHTTP", in: "Console", ["QuarterdeckPlatform", "QuarterdeckSystem", "QuarterdeckCrypto", "QuarterdeckTLS", .product(name: "NIOHTTP1", package: "swift-nio")] + nio),
        target("QuarterdeckTunnels", in: "Console", [
            "QuarterdeckPlatform", "Base", "Client", "CQuarterdeckProcesses", "QuarterdeckProcesses", "QuarterdeckSystem", .product(name: "NIOCore", package: "swift-nio"),
        ]),
        // Without `Server`, so that it compiles beside it.
        target("QuarterdeckConnections", in: "Console", [
            "QuarterdeckPlatform", "Base", "Client", "QuarterdeckCrypto", "QuarterdeckTLS", "QuarterdeckProcesses", "QuarterdeckSystem", "QuarterdeckTunnels", "QuarterdeckValues",
            .product(name: "NIOHTTP1", package: "swift-nio"),
        ] + nio),
        target("QuarterdeckNode", in: "Console", [
            "QuarterdeckPlatform", "Base", "Replica", "PosixDisk", "Client", "Server", "CQuarterdeckProcesses", "CQuarterdeckResolver", "QuarterdeckSystem", "QuarterdeckHTTP", "QuarterdeckConnections", "QuarterdeckValues",
            ofConsole("ArgumentParser", "swift-argument-parser"), .product(name: "Logging", package: "swift-log"),
        ] + nio),
        target("QuarterdeckValues", in: "Console", ["Base", "QuarterdeckAuth", algorithms]),
        target("QuarterdeckIncidents", in: "Console", ["Base", "QuarterdeckValues"]),
        target("QuarterdeckTransfer", in: "Console", ["QuarterdeckPlatform", "Base", "Client", "QuarterdeckSystem", "QuarterdeckValues"]),
        target("QuarterdeckKubernetes", in: "Console", ["Base", "CQuarterdeckIncluded", "QuarterdeckValues"]),
        target("QuarterdeckPlayground", in: "Console", [
            "QuarterdeckPlatform", "Base", "Raft", "Replica", "Server", "CQuarterdeckProcesses", "QuarterdeckProcesses", "QuarterdeckSystem", "QuarterdeckConnections", "QuarterdeckNode", "QuarterdeckValues",
            .product(name: "Logging", package: "swift-log"),
        ] + nio),
        target("QuarterdeckOperations", in: "Console", [
            "QuarterdeckPlatform", algorithms, "Base", "QuarterdeckAuth", "Store", "Client", "Server", "CQuarterdeckProcesses", "QuarterdeckProcesses", "QuarterdeckSystem", "QuarterdeckConnections", "QuarterdeckPlayground", "QuarterdeckValues",
            "QuarterdeckKubernetes", "QuarterdeckTransfer", "QuarterdeckBackup", "QuarterdeckIncidents", "QuarterdeckSimulation",
        ]),
        target("QuarterdeckUI", in: "Console", ["Base", "QuarterdeckAuth", "QuarterdeckKubernetes", "QuarterdeckValues", algorithms]),
        target("QuarterdeckTerminal", in: "Console", [
            "QuarterdeckPlatform", "CQuarterdeckNcurses", "CQuarterdeckProcesses", "QuarterdeckSystem", "QuarterdeckConnections", "QuarterdeckValues", "QuarterdeckOperations", "QuarterdeckUI",
        ]),
        target("QuarterdeckCtl", in: "Console", ["QuarterdeckPlatform", "Base", "Client", "Server", "QuarterdeckSystem", "QuarterdeckConnections", "QuarterdeckNode"]),
        target("QuarterdeckBackup", in: "Console", [
            "QuarterdeckPlatform", algorithms, "Base", "Store", "Replica", "QuarterdeckBoltFile", "QuarterdeckCrypto", "CQuarterdeckISAL", "Client", "Server", "QuarterdeckProcesses", "QuarterdeckSystem", "QuarterdeckHTTP", "QuarterdeckConnections", "QuarterdeckValues",
        ]),
        target("QuarterdeckDeployment", in: "Console", [
            "QuarterdeckPlatform", algorithms, "Base", "Client", "Server", "QuarterdeckProcesses", "QuarterdeckSystem", "QuarterdeckBackup", "QuarterdeckConnections", "QuarterdeckTunnels", "QuarterdeckValues",
        ]),
        target("QuarterdeckProcfile", in: "Console", ["QuarterdeckPlatform", "QuarterdeckProcesses", "QuarterdeckSystem", "QuarterdeckValues"]),
        target("QuarterdeckExporter", in: "Console", ["Base", "Client", "QuarterdeckSystem", "QuarterdeckConnections", "QuarterdeckValues", "QuarterdeckBackup"]),
        .executableTarget(name: "quarterdeck", dependencies: [
            "QuarterdeckPlatform", "Base", "Client", "Replica", "Server", "CQuarterdeckAllocator", "CQuarterdeckProcesses", "QuarterdeckSystem", "QuarterdeckHTTP", "QuarterdeckConnections", "QuarterdeckNode", "QuarterdeckValues",
            "QuarterdeckTransfer", "QuarterdeckPlayground", "QuarterdeckOperations", "QuarterdeckCtl", "QuarterdeckUI", "QuarterdeckTerminal", "QuarterdeckBackup", "QuarterdeckDeployment", "QuarterdeckProcfile", "QuarterdeckExporter", "QuarterdeckSimulation",
            "QuarterdeckIncidents", "CQuarterdeckOpenSSL",
            ofConsole("ArgumentParser", "swift-argument-parser"),
        ], path: "Sources/Console/App", linkerSettings: [
            // A node makes and frees many small things: with this a write takes a quarter less processor time than with glibc's allocator. The program asks for it before libc.
            .linkedLibrary("jemalloc", .when(platforms: [.linux], configuration: .release)),
        ]),

        // MARK: Simulator
        // A library for `quarterdeck simulate`, the tests, and the program `simulate`, which builds in a minute.
        .target(name: "QuarterdeckSimulation", dependencies: ["QuarterdeckPlatform", algorithms, "QuarterdeckAuth", "Base", "Raft", "Log", "Store", "Replica", .product(name: "HeapModule", package: "swift-collections"),
                                               .product(name: "DequeModule", package: "swift-collections"), ofConsole("ArgumentParser", "swift-argument-parser")],
                path: "Sources/ClusterCore/Simulation", swiftSettings: [.define("PLANTED_FAULTS", .when(traits: ["PlantedFaults"]))]),
        .executableTarget(name: "QuarterdeckSimulate", dependencies: ["QuarterdeckSimulation"], path: "Sources/ClusterCore/Simulate"),

        // MARK: Tests
        // Real processes under load and faults, and what their clients saw: a program, and the library of its test.
        .executableTarget(name: "QuarterdeckTorture", dependencies: [
            "QuarterdeckTestSupport", "Base", "Client", "QuarterdeckProcesses", "Server", "QuarterdeckSimulation", ofConsole("ArgumentParser", "swift-argument-parser"),
            .product(name: "Logging", package: "swift-log"),
        ] + nio, path: "Tests/Torture"),
        // Clients that are never what limits a measurement.
        .executableTarget(name: "QuarterdeckBenchmarkLoad", dependencies: ["Base", "QuarterdeckGRPC", ofConsole("ArgumentParser", "swift-argument-parser")] + nio, path: "Tests/Benchmarks/Load"),
        // Programs as users of the client library write them, for the comparison with etcd's Go client.
        .executableTarget(name: "QuarterdeckBenchmarkOutages", dependencies: ["QuarterdeckClient"], path: "Tests/Benchmarks/OutagePrograms", exclude: ["Go"]),
        // Certificate authorities made at run time, for the tests of TLS.
        .target(name: "QuarterdeckTestCertificates", dependencies: ["QuarterdeckCrypto", "CQuarterdeckOpenSSL"], path: "Tests/TestCertificates"),
        // What tests of every kind need.
        .target(name: "QuarterdeckTestSupport", dependencies: nio, path: "Tests/TestSupport"),
        // HTTP/2 frames by hand, for tests of what no client does.
        .target(name: "QuarterdeckRawHTTP2", path: "Tests/RawHTTP2"),
        // A gRPC client that also says what no library says.
        .target(name: "QuarterdeckRawClient", dependencies: ["Base", "QuarterdeckGRPC", "QuarterdeckWire", "QuarterdeckRawHTTP2"] + nio, path: "Tests/RawClient"),
        tests("SimulationTests", ["QuarterdeckAuth", "Base", "Raft", "Log", "Store", "Replica", "QuarterdeckSimulation"]),
        tests("BaseTests", ["Base"]),
        tests("RaftTests", ["Base", "Raft"]),
        tests("LogTests", ["Base", "Raft", "Log", "PosixDisk"]),
        tests("LMDBBackendTests", ["Base", "Store", "LMDBBackend"]),
        tests("StoreTests", ["Base", "Store"]),
        tests("BoltFileTests", ["Base", "QuarterdeckBoltFile"]),
        tests("AuthTests", ["Base", "QuarterdeckAuth"]),
        tests("ReplicaTests", ["Base", "Raft", "Log", "Store", "QuarterdeckAuth", "Replica"]),
        tests("GRPCTests", ["Base", "QuarterdeckGRPC", "QuarterdeckWire", "CQuarterdeckNghttp2", "QuarterdeckRawHTTP2"]),
        tests("TLSTests", ["QuarterdeckTLS", "QuarterdeckCrypto", "QuarterdeckTestCertificates", .product(name: "NIOCore", package: "swift-nio"),
                           .product(name: "NIOEmbedded", package: "swift-nio"), .product(name: "NIOTLS", package: "swift-nio")]),
        tests("ClientTests", ["QuarterdeckTestSupport", "QuarterdeckConnections", "QuarterdeckOperations", "QuarterdeckValues", "Base", "QuarterdeckGRPC", "QuarterdeckWire", "Client",
                              "QuarterdeckCrypto", "QuarterdeckTLS", .product(name: "NIOHTTP1", package: "swift-nio"),
                              .product(name: "ServiceLifecycle", package: "swift-service-lifecycle", condition: .when(traits: serviceSupport)),
                              .product(name: "MetricsTestKit", package: "swift-metrics", condition: .when(traits: serviceSupport)),
                              .product(name: "InMemoryTracing", package: "swift-distributed-tracing", condition: .when(traits: serviceSupport))] + nio,
              settings: [.define("SERVICE_SUPPORT", .when(traits: serviceSupport))]),
        // A program that has the client and nothing else.
        tests("ClientImportTests", ["Client"], settings: [.enableUpcomingFeature("MemberImportVisibility")]),
        tests("ServerTests", ["PosixDisk", "QuarterdeckTestSupport", "QuarterdeckBoltFile", "QuarterdeckClient", "QuarterdeckCluster", "Base", "Raft", "Store", "QuarterdeckAuth", "Replica", "QuarterdeckGRPC", "CQuarterdeckNghttp2", "QuarterdeckWire", "QuarterdeckGatewayJSON", "Server", "Client", "QuarterdeckTestCertificates", "QuarterdeckRawClient", "QuarterdeckRawHTTP2",
                              "QuarterdeckCrypto", "QuarterdeckTLS", .product(name: "Logging", package: "swift-log"),
                              .product(name: "NIOEmbedded", package: "swift-nio"),
                              .product(name: "NIOTLS", package: "swift-nio")] + nio),
        // Values that an API server wrote. Read from the source folder.
        tests("KubernetesTests", ["Base", "QuarterdeckKubernetes", "QuarterdeckValues"], exclude: ["Fixtures"]),
        // The engine's own rules are the model for what the console says of them.
        tests("UITests", ["QuarterdeckUI", "QuarterdeckValues", "Base", "QuarterdeckAuth"], exclude: ["Goldens"]), // read from the source folder
        tests("IncidentsTests", ["QuarterdeckIncidents", "QuarterdeckValues"]),
        tests("TransferTests", ["QuarterdeckTransfer", "QuarterdeckSystem", "QuarterdeckValues", "Base"]),
        tests("BackupTests", ["QuarterdeckTestSupport", "QuarterdeckBackup", "QuarterdeckConnections", "QuarterdeckHTTP", "QuarterdeckSystem", "QuarterdeckValues", "Base", "Store", "Client", "Server"] + nio),
        // The user's ssh and a real sshd, in front of real etcd.
        tests("TunnelTests", ["QuarterdeckTestSupport", "QuarterdeckTestCertificates", "QuarterdeckProcesses", "QuarterdeckSystem", "QuarterdeckTunnels", "Client"]),
        tests("DeploymentTests", ["Base", "QuarterdeckTestSupport", "QuarterdeckDeployment", "QuarterdeckSystem", "QuarterdeckValues"]),
        tests("ProcfileTests", ["QuarterdeckTestSupport", "QuarterdeckProcfile", "QuarterdeckSystem", "Base"]),
        tests("ExporterTests", ["QuarterdeckTestSupport", "QuarterdeckExporter", "QuarterdeckSystem", "QuarterdeckValues", "Client"]),
        tests("TerminalTests", ["QuarterdeckPlatform", "QuarterdeckTestSupport", "quarterdeck", "QuarterdeckConnections", "QuarterdeckIncidents", "QuarterdeckNode", "QuarterdeckOperations", "QuarterdeckPlayground", "QuarterdeckSystem", "QuarterdeckTerminal", "QuarterdeckUI", "QuarterdeckValues", "Base", "CQuarterdeckNcurses", "CQuarterdeckProcesses", "Client", "Server", .product(name: "Logging", package: "swift-log"),
                                ofConsole("ArgumentParser", "swift-argument-parser")]),
        // Decoders of bytes from outside. The corpus is read from the source folder.
        tests("FuzzTests", ["quarterdeck", "QuarterdeckConnections", "QuarterdeckKubernetes", "QuarterdeckNode", "QuarterdeckOperations", "QuarterdeckPlayground", "QuarterdeckSystem", "QuarterdeckTerminal", "QuarterdeckUI", "QuarterdeckValues", "CQuarterdeckNcurses", "Base", "Raft", "Log", "Store", "QuarterdeckAuth", "Replica", "QuarterdeckGRPC", "QuarterdeckWire", "QuarterdeckGatewayJSON", "Server", "Client", "QuarterdeckTestCertificates",
                            "QuarterdeckCrypto", "QuarterdeckTLS", .product(name: "NIOEmbedded", package: "swift-nio"), .product(name: "NIOHTTP1", package: "swift-nio"),
                            .product(name: "Logging", package: "swift-log"), ofConsole("ArgumentParser", "swift-argument-parser")] + nio,
              exclude: ["README.md", "Corpus"]),
        // Real processes: the program itself beside the test bundle, etcd and etcdctl.
        tests("IntegrationTests", ["QuarterdeckTestSupport", "quarterdeck", "QuarterdeckBackup", "QuarterdeckTorture", "Base", "QuarterdeckProcesses", "QuarterdeckWire", "QuarterdeckGRPC", "QuarterdeckRawClient", "QuarterdeckRawHTTP2", "Client", "Server", "QuarterdeckSimulation", "QuarterdeckTestCertificates", "QuarterdeckConnections", "QuarterdeckOperations", "QuarterdeckPlayground", "QuarterdeckTransfer", "QuarterdeckUI", "QuarterdeckValues", "QuarterdeckCrypto"] + nio),
    ],
    swiftLanguageModes: [.v6]
)

// MARK: Examples
// A file each. IntegrationTests run them.
let examples = ["AllKeys", "Backup", "Counter", "LeaderElection", "LifecycleService", "LiveConfiguration", "LockWithFence", "Login", "Queue", "ResumedWatch", "ServiceRegistration"]
package.targets += examples.map { name in
    .executableTarget(name: "QuarterdeckExample\(name)", dependencies: [
        "QuarterdeckClient", .product(name: "ServiceLifecycle", package: "swift-service-lifecycle", condition: .when(traits: serviceSupport)),
    ], path: "Examples", exclude: ["README.md"] + examples.filter { $0 != name }.map { "\($0).swift" }, sources: ["\(name).swift"],
       swiftSettings: [.define("SERVICE_SUPPORT", .when(traits: serviceSupport))])
}
package.targets.first { $0.name == "IntegrationTests" }!.dependencies += examples.map { .target(name: "QuarterdeckExample\($0)") }

// Of the modules that are ready, SwiftPM compiles the last in the alphabet first. So in `./run` the console's modules went before `Base` and all that waits for it, and at the
// end one core compiled `Server` alone. With this they begin when `Server` can, and both cores work. No code of theirs uses `Replica`.
if Context.environment["QUARTERDECK_QUICK"] != nil {
    package.targets.first { $0.name == "QuarterdeckValues" }!.dependencies.append("Replica")
}

// `Tests/quick` builds only the tests that it runs.
if let wanted = Context.environment["QUARTERDECK_TESTS"]?.split(separator: ",").map(String.init) {
    package.targets.removeAll { $0.type == .test && !wanted.contains($0.name) }
}
