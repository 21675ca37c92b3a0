import CQuarterdeckYAML

/// The events of libyaml for one text. The properties describe the current event, and convert only what is read.
final class YAMLParser {
    private var event = yaml_event_t()
    private let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
    private let input: UnsafeMutableBufferPointer<UInt8>

    init(_ text: String) {
        input = .allocate(capacity: text.utf8.count + 1)
        _ = input.initialize(from: text.utf8)
        yaml_parser_initialize(parser)
        yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
        yaml_parser_set_input_string(parser, input.baseAddress, text.utf8.count)
    }

    deinit {
        yaml_event_delete(&event)
        yaml_parser_delete(parser)
        parser.deallocate()
        input.deallocate()
    }

    /// Moves to the next event.
    @discardableResult
    func next() throws(YAMLComposer.Failure) -> yaml_event_type_t {
        yaml_event_delete(&event)
        guard yaml_parser_parse(parser, &event) == 1 else { throw failure }
        return event.type
    }

    var type: yaml_event_type_t { event.type }
    var mark: YAMLNode.Mark { YAMLNode.Mark(event.start_mark) }
    /// The place in the text, in Unicode scalars.
    var span: Range<Int> { event.start_mark.index..<max(event.start_mark.index, event.end_mark.index) }

    /// The name that the event defines, or that an alias refers to.
    var anchor: String? {
        switch event.type {
        case YAML_SCALAR_EVENT: Self.text(event.data.scalar.anchor)
        case YAML_ALIAS_EVENT: Self.text(event.data.alias.anchor)
        case YAML_SEQUENCE_START_EVENT: Self.text(event.data.sequence_start.anchor)
        case YAML_MAPPING_START_EVENT: Self.text(event.data.mapping_start.anchor)
        default: nil
        }
    }

    var tag: String? {
        switch event.type {
        case YAML_SCALAR_EVENT: Self.text(event.data.scalar.tag)
        case YAML_SEQUENCE_START_EVENT: Self.text(event.data.sequence_start.tag)
        case YAML_MAPPING_START_EVENT: Self.text(event.data.mapping_start.tag)
        default: nil
        }
    }

    var scalar: YAMLNode.Scalar? {
        guard event.type == YAML_SCALAR_EVENT else { return nil }
        let bytes = UnsafeBufferPointer(start: event.data.scalar.value, count: event.data.scalar.length)
        let style: yaml_scalar_style_t = event.data.scalar.style
        return YAMLNode.Scalar(
            string: String(decoding: bytes, as: UTF8.self), isPlain: style == YAML_PLAIN_SCALAR_STYLE,
            isBlock: style == YAML_LITERAL_SCALAR_STYLE || style == YAML_FOLDED_SCALAR_STYLE, tag: tag, mark: mark)
    }

    private static func text(_ bytes: UnsafeMutablePointer<UInt8>?) -> String? { bytes.map { String(cString: $0) } }

    private var failure: YAMLComposer.Failure {
        let state = parser.pointee
        let problem = state.problem.map { String(cString: $0) } ?? "out of memory"
        if state.error == YAML_READER_ERROR {
            return .character(problem, byteOffset: state.problem_offset, value: state.problem_value)
        }
        let start = state.context == nil ? nil : YAMLNode.Mark(state.context_mark)
        return .syntax(problem, YAMLNode.Mark(state.problem_mark), start: start)
    }
}

extension YAMLNode.Mark {
    fileprivate init(_ mark: yaml_mark_t) { self.init(line: mark.line + 1, column: mark.column + 1) }
}
