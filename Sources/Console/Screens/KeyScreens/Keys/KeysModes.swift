import QuarterdeckModel

/// The content of the list in Keys.
indirect enum ListMode: Hashable, Sendable {
    /// All keys. Esc returns to the search that Enter has left.
    case tree(formerSearch: KeySearch?)
    case search(KeySearch)
    case comparison(KeyComparison)
}

/// The revision at which Keys reads. Each listing works at both.
indirect enum KeysTime: Hashable, Sendable {
    case now
    case past(Past, names: IndexLoader)
}

/// The data of the current modes. A change takes them out of their case first, so that their arrays are not copied.
extension KeysState {
    package var search: KeySearch? {
        get { if case .search(let search) = listing { search } else { nil } }
        _modify {
            var taken = search
            if taken != nil { listing = .tree(formerSearch: nil) }
            defer { if let taken { listing = .search(taken) } }
            yield &taken
        }
    }

    package var comparison: KeyComparison? {
        get { if case .comparison(let comparison) = listing { comparison } else { nil } }
        _modify {
            var taken = comparison
            if taken != nil { listing = .tree(formerSearch: nil) }
            defer { if let taken { listing = .comparison(taken) } }
            yield &taken
        }
    }

    var past: Past? { if case .past(let past, _) = time { past } else { nil } }

    /// The names that Keys shows.
    var loader: IndexLoader {
        get { if case .past(_, let names) = time { names } else { present } }
        _modify {
            guard let past else {
                yield &present
                return
            }
            var names = loader
            time = .now
            defer { time = .past(past, names: names) }
            yield &names
        }
    }

    /// Shows a revision, whose names are read anew. nil: now.
    mutating func show(_ past: Past?) {
        let limit = IndexLoader.defaultLimitBytes / 4
        time = past.map { .past($0, names: IndexLoader(access, at: $0.revision, limitBytes: limit)) } ?? .now
    }
}
