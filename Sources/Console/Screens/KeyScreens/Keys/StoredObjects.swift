import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension StoredObject {
    /// nil: the value is edited as bytes.
    static func editable(_ value: [UInt8]) -> StoredObject? { StoredObject(value).flatMap { $0.editObstacle == nil ? $0 : nil } }

    /// Larger objects are compared by their size: a list has a line for each of its changes.
    private static let comparedBytes = 64 << 10

    /// The lines of an object that is not stored as JSON, for comparing versions.
    package static func lines(_ value: [UInt8], _ limitBytes: Int = 0) -> [String]? {
        guard value.first != UInt8(ascii: "{"), value.count < max(comparedBytes, limitBytes) else { return nil }
        return StoredObject(value)?.yaml.plainLines
    }
}

extension KeysScreen {
    package mutating func receive(_ decoded: DecodedValue) {
        guard state.value.key == decoded.key else { return }
        state.value.decoded = decoded
        if let failure = decoded.failure { say(failure, .warn) }
    }

    /// Why the object on the screen cannot be edited. As hex it always can.
    var objectObstacle: String? {
        guard let current = state.value.current, state.value.mode == .yaml, let object = StoredObject(current.value), object.encoding != .json else { return nil }
        return object.editObstacle
    }
}

extension EditorState {
    /// Why the text cannot be written.
    package var fault: String {
        if let undecided { return "not written: \(undecided)" }
        guard case .object(let object) = format else { return "the hex digits are not complete" }
        if case .brokenObject(let reason) = judged(object).kind { return "not written: \(reason)" }
        return ""
    }

    /// The text for `$EDITOR`, as this editor shows it. Hex becomes bytes. nil: `fault` has the reason.
    var externalContent: [UInt8]? { format == .hex ? bytes : text.utf8 }

    func judged(_ object: StoredObject) -> Verdict {
        do throws(WritingFault) {
            return Verdict(state: text.state, kind: .object(object), size: try object.encoded(text.text).count)
        } catch {
            return Verdict(state: text.state, kind: .brokenObject(error.text), size: 0)
        }
    }
}
