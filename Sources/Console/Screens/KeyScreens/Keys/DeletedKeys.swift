import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The search `is:del`, which lists the deleted keys that the cluster still has.
extension KeysScreen {
    mutating func listDeleted() {
        closeSearch()
        state.listing = .search(KeySearch("is:del "))
        panel = .tree
        filtered(.tree)
    }

    /// Why deleted keys cannot be listed.
    var deletionsObstacle: Obstacle? {
        if cluster.file != nil || replay != nil { return "is:del needs a running cluster: = compares with a revision" }
        return state.past == nil && state.comparison == nil ? nil : "is:del lists what is gone now: Esc returns to now"
    }

    mutating func receive(deleted keys: [RankedKey], _ progress: DeletionProgress) {
        let present = state.present.index
        changeResults { $0.show(deleted: keys, progress, present: present) }
        // A key may have been deleted several times.
        for key in keys {
            state.listed.forget(key.summary.key)
            if state.value.key == key.summary.key { state.value = ValuePane() }
        }
    }

    /// Replays the history, which also has the short-lived keys. Each call goes four times as far back, after a
    /// question if that could hold up writes.
    mutating func readOlderDeletions() {
        guard let progress = state.search?.deletions else { return }
        // The new search counts from the present revision.
        let newer = max(0, cluster.revision?.since(progress.end) ?? 0)
        let all = progress.end.since(progress.oldest) + newer
        let further = max(ReplayBudget.passRevisions, 4 * progress.end.since(progress.after) + newer)
        let count = ReplayBudget(cluster).isFree(all) ? all : min(further, all)
        afterwards { model in
            model.replayHistory(count) { model in
                KeysScreen.act(in: &model) { screen in
                    screen.state.search?.deletionDepth = .revisions(count)
                    screen.runSearch()
                }
            }
        }
    }

    /// Says how far each search has looked, from the longest text to the shortest.
    func texts(of progress: DeletionProgress) -> [String] {
        let (after, compared) = (Format.count(progress.after), Format.count(progress.compared))
        if progress.isReplaying {
            let total = Format.plural(progress.end.since(progress.after), "revision")
            let part = "\(Format.count(max(0, progress.reached.since(progress.after)))) of \(total)"
            return ["Looking for deleted keys: \(part) read.", "\(part) read"]
        }
        if progress.isComparing {
            return [
                "Looking for deleted keys: names compared back to revision \(compared).", "Back to rev \(compared)",
            ]
        }
        let texts: [String]
        if !progress.hasOlder {
            let head = "Keys deleted after revision \(after)."
            let whole = ["Keys deleted since the first revision."]
            texts = progress.after <= 1 ? whole : [head + " Older ones are compacted.", head]
        } else if progress.compared >= progress.after {
            let head = "Keys deleted after revision \(after)."
            texts = [head + " Press [ for older ones.", head]
        } else if progress.after < progress.end {
            texts = [
                "All keys deleted after revision \(after), and long-lived ones back to \(compared). [ looks deeper.",
                "All after rev \(after), long-lived ones back to \(compared). [ looks deeper.",
                "All after rev \(after). [ looks deeper.",
            ]
        } else {
            let end = progress.compared == progress.oldest && progress.oldest > 1 ? ", the oldest that is kept" : ""
            texts = [
                "Names compared back to revision \(compared)\(end). Press [ to find short-lived keys and values too.",
                "Names compared back to rev \(compared). [ finds short-lived keys too.",
                "Back to rev \(compared). [ looks deeper.", "[ looks deeper.",
            ]
        }
        guard progress.isEndAssumed else { return texts }
        return [texts[0] + " This etcd does not confirm that it has sent all.", texts[0] + " More may come."] + texts
    }
}
