import QuarterdeckModel
import QuarterdeckWidgets

public enum Action: Sendable {
    case key(KeyPress)
    case mouse(MouseEvent)
    /// Bracketed paste: inserted into the text field that has the focus, never run as keys.
    case paste(String)
    /// A paste that did not arrive whole, with the reason.
    case refusedPaste(String)
    case resized(Size)
    /// Time passed: at least once a second for the clock, and when `Model.nextDeadline` is due.
    case tick
    /// The next picture of an animation is due. It does not depend on the clock, which a paused recording stops.
    case animate
    case data(DataEvent)
    /// The age of the newest data that the model has. 0: the console has caught up.
    case lag(milliseconds: Int64)
    /// The colours that `ConsoleCommand.useTheme` asked for.
    case theme(Theme)
}
