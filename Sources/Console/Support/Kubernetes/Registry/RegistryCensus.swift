import Base
import QuarterdeckModel

/// Adds objects up by kind, one after the other. Memory is bounded by the number of kinds.
package struct RegistryCensus: Sendable {
    private struct Kind {
        var sum: RegistryCount.Kind
        var namespaces: [String: RegistryCount.Namespace] = [:]
    }

    private var kinds: [String: Kind] = [:]
    private var namespaceCount = 0
    private var largest: [RegistryCount.Object] = []
    private var counted: Int64 = 0
    private let prefix: Key
    private let total: Int64
    private let freshSince: Revision

    private static let largestLimit = 100
    /// A cluster has some hundreds. What lies elsewhere below the prefix is counted together.
    private static let kindLimit = 5_000
    private static let others = "other keys"
    /// Of all kinds together; objects in further ones count for their kind only.
    private static let namespaceLimit = 50_000

    /// - Parameter revision: of the store when the count begins.
    package init(prefix: Key, total: Int64, revision: Revision) {
        self.prefix = prefix
        self.total = total
        freshSince = revision - RegistryCount.freshRevisions
    }

    package mutating func add(_ key: Key, bytes: Int, createRevision: Revision) {
        counted += 1
        var place = RegistryKey(key.bytes, prefix: prefix.bytes)
        if let resource = place?.fullResource, kinds[resource] == nil, kinds.count >= RegistryCensus.kindLimit { place = nil }
        let resource = place?.fullResource ?? RegistryCensus.others
        if kinds[resource] == nil {
            kinds[resource] = Kind(sum: RegistryCount.Kind(resource: resource, directory: place.map { Key(Array(key.bytes.dropLast($0.objectLength))) } ?? prefix))
        }
        kinds[resource]!.sum.add(bytes, isFresh: createRevision > freshSince)
        if let namespace = place?.namespace { add(bytes, to: namespace, of: resource) }
        if largest.count == RegistryCensus.largestLimit, bytes <= largest[largest.count - 1].bytes { return }
        let rank = largest.firstIndex { $0.bytes < bytes } ?? largest.count
        largest.insert(RegistryCount.Object(key: key, bytes: bytes), at: rank)
        if largest.count > RegistryCensus.largestLimit { largest.removeLast() }
    }

    private mutating func add(_ bytes: Int, to namespace: String, of resource: String) {
        if kinds[resource]!.namespaces[namespace] == nil {
            guard namespaceCount < RegistryCensus.namespaceLimit else { return }
            namespaceCount += 1
        }
        kinds[resource]!.namespaces[namespace, default: RegistryCount.Namespace(name: namespace)].objects += 1
        kinds[resource]!.namespaces[namespace]!.bytes += Int64(bytes)
    }

    package var count: RegistryCount {
        var count = RegistryCount()
        count.kinds = kinds.values.map { kind in
            var sum = kind.sum
            sum.namespaces = kind.namespaces.values.sorted { ($1.bytes, $0.name) < ($0.bytes, $1.name) }
            return sum
        }.sorted { ($1.bytes, $0.resource) < ($0.bytes, $1.resource) }
        count.largest = largest
        (count.counted, count.total) = (counted, max(total, counted))
        return count
    }
}

extension RegistryCount.Kind {
    fileprivate mutating func add(_ size: Int, isFresh: Bool) {
        objects += 1
        bytes += Int64(size)
        if isFresh {
            freshObjects += 1
            freshBytes += Int64(size)
        }
    }
}
