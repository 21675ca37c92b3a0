import QuarterdeckConnections
import QuarterdeckIncidents
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// Makes the list of incidents and the reports for the console, away from its thread. A request replaces one that has not begun.
final class ReportQueue: Sendable {
    private let queue = DispatchQueue(label: "reports")
    private let wanted = Mutex<Report.Topic?>(nil)
    private let mailbox: Mailbox
    private let folder: String?
    private let history: @Sendable (Moment?) throws -> RecordedHistory

    /// - Parameter history: called for each request, with its moment, since a recording may grow.
    init(_ mailbox: Mailbox, folder: String?, history: @escaping @Sendable (Moment?) throws -> RecordedHistory) {
        (self.mailbox, self.folder, self.history) = (mailbox, folder, history)
    }

    convenience init(_ mailbox: Mailbox, _ folder: RecordingFolder) {
        self.init(mailbox, folder: Paths.abbreviated(folder.path)) { try folder.history(near: $0) }
    }

    /// Answer: `.recorded`.
    func list() {
        queue.async { [self] in
            do { mailbox.post(.recorded(try history(nil).past(folder: folder))) } catch {
                mailbox.post(.notice("\(error)", isBad: true))
            }
        }
    }

    /// Answer: `.report`.
    func report(_ topic: Report.Topic) {
        wanted.withLock { $0 = topic }
        queue.async { [self] in
            guard let topic = wanted.withLock({ $0.take() }) else { return }
            let report: Report
            let moment: Moment? = if case .moment(let moment) = topic { moment } else { nil }
            do { report = try history(moment).report(topic, zone: Clock.timeZone) } catch {
                report = Report(title: "No report", summary: "\(error)")
            }
            mailbox.post(.report(topic, report))
        }
    }
}
