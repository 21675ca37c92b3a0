// swift-tools-version: 6.2
import PackageDescription

let names = [
    "AllKeys", "Backup", "Counter", "LeaderElection", "LifecycleService", "LiveConfiguration", "LockWithFence", "Login",
    "Queue", "ResumedWatch", "ServiceRegistration",
]

let package = Package(
    name: "examples",
    dependencies: [
        // Your own package names the repository's URL and a version here. Only `LifecycleService` needs the trait.
        .package(name: "quarterdeck", path: "..", traits: ["ServiceSupport"]),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
    ],
    targets: names.map { name in
        .executableTarget(
            name: "QuarterdeckExample\(name)",
            dependencies: [
                .product(name: "Client", package: "quarterdeck"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
            ],
            path: ".", exclude: ["README.md", "trial"] + names.filter { $0 != name }.map { "\($0).swift" },
            sources: ["\(name).swift"], swiftSettings: [.define("SERVICE_SUPPORT")])
    }
)
