import QuarterdeckAuth
import Store

/// Permission checks that some releases of etcd leave out. The files do not name the exact release.
struct Leniency: OptionSet {
    let rawValue: Int

    /// Before a security fix, nested transactions were not checked, nor the lease and `prev_kv` of a put in one.
    static let inTransactions = Leniency(rawValue: 1)
    /// 3.4 and 3.5 check nothing from the moment of a NOSPACE alarm until its end, or until a restart.
    static let underAlarm = Leniency(rawValue: 2)
}

extension TxnRequest {
    /// The part whose permissions every release checks.
    /// - Parameter withRanges: false on a member where no client waits. etcd drops the ranges there.
    func alwaysChecked(withRanges: Bool) -> TxnRequest {
        let checked = (success + failure).compactMap { operation -> RequestOp? in
            switch operation {
            case .put(let put): .put(PutRequest(key: put.key))
            case .deleteRange: operation
            case .range: withRanges ? operation : nil
            case .txn, .none: nil
            }
        }
        return TxnRequest(compare: compare, success: checked)
    }
}

extension AuthStore {
    /// Does not check the keys of leases.
    func permits(_ write: TxnRequest, by caller: Caller?) -> Bool {
        (try? requirePermission(for: write, by: caller) { _ in [] }) != nil
    }
}
