import QuarterdeckModel
import QuarterdeckScreenKit

/// Asks where the log of a node is.
struct LogForm: FormContent {
    let title = "Read a node's log", action = "reads it"
    var log = FormField.text(
        "log",
        hint:
            """
            n1=/var/log/etcd.log · n1=journald:etcd · ssh://host2 · n3=command:docker logs -f etcd · n1= stops \
            reading. For later sessions, use --logs or the cluster's file.
            """
    )
    var fields: [FieldPath] { [\.log] }

    func submit(in model: inout Model) throws(Refusal) {
        if let name = LogSource.endedName(written: log.text) {
            model.send(Errand("log", receipt: "\(name) is no longer read", .dim) { .endLog($0, name: name) })
            return
        }
        let source: LogSource
        do throws(LogSource.Problem) { source = try LogSource(written: log.text) } catch { throw log.refusal(error.description) }
        model.send(Errand("log", receipt: "reading \(source.name)", .dim) { .readLog($0, source) })
    }
}
