// swift-tools-version: 6.1
import PackageDescription

/// The etcd client alone, for a program that needs neither engine nor console. The sources are those of the package at the root of the repository; here
/// their modules have names that no program uses for its own.

/// The sources name their modules as the large package does.
let names: [SwiftSetting] = [.unsafeFlags(["-module-alias", "Base=QuarterdeckBase"])]

let nio: [Target.Dependency] = [
    .product(name: "NIOCore", package: "swift-nio"),
    .product(name: "NIOPosix", package: "swift-nio"),
    .product(name: "NIOConcurrencyHelpers", package: "swift-nio"),
]

let services: TargetDependencyCondition? = .when(traits: ["ServiceSupport"])

let package = Package(
    name: "quarterdeck-client",
    products: [.library(name: "QuarterdeckClient", targets: ["QuarterdeckClient"])],
    traits: [
        .default(enabledTraits: []),
        .trait(name: "ServiceSupport", description: "The client works with swift-service-lifecycle, swift-metrics and swift-distributed-tracing."),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0", traits: []),
        .package(url: "https://github.com/apple/swift-algorithms", from: "1.2.1"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
    ],
    targets: [
        .systemLibrary(name: "CQuarterdeckISAL", path: "Sources/CISAL", pkgConfig: "libisal", providers: [.apt(["libisal-dev"])]),
        .systemLibrary(name: "CQuarterdeckNghttp2", path: "Sources/CNghttp2", pkgConfig: "libnghttp2", providers: [.apt(["libnghttp2-dev"])]),
        .systemLibrary(name: "CQuarterdeckOpenSSL", path: "Sources/COpenSSL", pkgConfig: "libssl", providers: [.apt(["libssl-dev"]), .brew(["openssl"])]),
        .target(name: "QuarterdeckCrypto", dependencies: ["CQuarterdeckOpenSSL"], path: "Sources/Crypto"),
        .target(
            name: "QuarterdeckTLS",
            dependencies: ["CQuarterdeckOpenSSL", "QuarterdeckCrypto", .product(name: "NIOCore", package: "swift-nio"), .product(name: "NIOTLS", package: "swift-nio")],
            path: "Sources/TLS"),
        .target(name: "QuarterdeckBase", dependencies: ["CQuarterdeckISAL", .product(name: "Algorithms", package: "swift-algorithms")], path: "Sources/Base", swiftSettings: names),
        .target(
            name: "QuarterdeckWire", dependencies: ["QuarterdeckBase", .product(name: "SwiftProtobuf", package: "swift-protobuf")],
            path: "Sources/Wire", exclude: ["Protos", "regenerate.sh"], swiftSettings: names),
        .target(name: "QuarterdeckGRPC", dependencies: ["QuarterdeckBase", "CQuarterdeckNghttp2", "CQuarterdeckISAL"], path: "Sources/GRPC", exclude: ["DESIGN.md"], swiftSettings: names),
        .target(
            name: "QuarterdeckClient",
            dependencies: [
                "QuarterdeckBase", "QuarterdeckWire", "QuarterdeckGRPC", "QuarterdeckCrypto", "QuarterdeckTLS", .product(name: "NIOTLS", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle", condition: services),
                .product(name: "CoreMetrics", package: "swift-metrics", condition: services),
                .product(name: "Tracing", package: "swift-distributed-tracing", condition: services),
            ] + nio,
            path: "Sources/Client", exclude: ["DESIGN.md"], swiftSettings: names + [.define("SERVICE_SUPPORT", .when(traits: ["ServiceSupport"]))]),
    ],
    swiftLanguageModes: [.v6]
)

// Swift 6.3 drops some stores to raw buffers in this pass.
for target in package.targets where target.type == .regular {
    let flags = ["-Xllvm", "-sil-disable-pass=dead-store-elimination"]
    target.swiftSettings = (target.swiftSettings ?? []) + [.unsafeFlags(flags, .when(configuration: .release))]
}
