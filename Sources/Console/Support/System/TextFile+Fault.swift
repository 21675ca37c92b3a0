extension TextFile.Fault {
    /// For what is wrong with the meaning of a text that can be read.
    package init(_ reason: String, line: Int? = nil, column: Int? = nil) {
        self.init(line: line, column: column, reason: reason)
    }
}
