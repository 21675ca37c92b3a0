/// The path that a field begins with. The user may edit it or add to it, but a whole path replaces it.
struct PathProposal: Sendable {
    let text: String
    let isFile: Bool

    /// - Parameter added: all that was typed or pasted after the proposal.
    func isReplaced(by added: String, isPasted: Bool) -> Bool {
        let starts = isFile ? ["/", "~", "./", "../"] : ["/"]
        // Completion pastes a name, a separator, or both.
        let body = isPasted ? added.dropLast() : added[...]
        if starts.contains(where: body.hasPrefix) || isPasted && text.count > 1 && body.hasPrefix(text) { return true }
        guard let last = text.last, !"/:.".contains(last) else { return false }
        // Keys and files need not begin with a slash.
        if isFile { return true }
        let separator: Character = text.contains(":") && !text.contains("/") ? ":" : "/"
        return (isPasted || text.first != "/") && body.first != separator && body.contains(separator)
    }
}
