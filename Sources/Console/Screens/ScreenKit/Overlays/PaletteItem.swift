/// A line of the command palette.
package struct PaletteItem: Sendable {
    package var title: String
    package var detail: String
    package var key = ""
    /// What Tab writes into the field.
    package var completion: String
    /// Why it cannot be run now; it is listed all the same.
    package var obstacle: String?
    /// Acts on the cluster or its nodes at once.
    package var changes = false
    /// Its place in the list before anything is typed, larger ones first.
    package var rank = 0
    /// Running it shows the reason why it cannot be done.
    package var explainsItself = false
    /// A key that cannot be read: the text stays to be mended.
    package var isUnreadable = false
    /// nil: something is missing yet.
    package var run: (@Sendable (inout Model) -> Void)?

    package init(
        title: String, detail: String, key: String = "", completion: String, obstacle: String? = nil,
        changes: Bool = false, rank: Int = 0, explainsItself: Bool = false, isUnreadable: Bool = false,
        run: (@Sendable (inout Model) -> Void)? = nil
    ) {
        self.title = title
        self.detail = detail
        self.key = key
        self.completion = completion
        self.obstacle = obstacle
        self.changes = changes
        self.rank = rank
        self.explainsItself = explainsItself
        self.isUnreadable = isUnreadable
        self.run = run
    }
}
