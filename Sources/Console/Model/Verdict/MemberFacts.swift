extension ClusterState {
    /// The only "member" is a gRPC proxy.
    package var isBehindProxy: Bool { members.first?.refusal == MemberState.proxyRefusal }
}

extension MemberState {
    /// The `refusal` of a gRPC proxy, which answers for the members behind it.
    package static let proxyRefusal = "a gRPC proxy hides the members"

    /// The size that its quota limits.
    package var limitedBytes: Int64? { isQuotaOnUsedBytes == true ? dbSizeInUseBytes ?? dbSizeBytes : dbSizeBytes }

    package var quotaPercent: Int64? {
        guard let size = limitedBytes, let quota = quotaBytes, quota > 0 else { return nil }
        return size * 100 / quota
    }
}
