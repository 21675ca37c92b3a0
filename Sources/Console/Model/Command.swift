import Base

/// Identifies a request, so that its answer can be matched. Made by the UI.
public struct RequestID: Hashable, Sendable {
    public var number: UInt64
    public init(number: UInt64) { self.number = number }
}

/// Identifies a watch of the Watch view. Made by the UI.
public struct WatchID: Hashable, Comparable, Sendable {
    public var number: Int
    public init(number: Int) { self.number = number }
    public static func < (a: WatchID, b: WatchID) -> Bool { a.number < b.number }
}

/// A job for the runtime. The UI does nothing but return these. Answers arrive as `DataEvent`s.
public enum Command: Hashable, Sendable {
    /// Carried out by the console's own thread.
    case console(ConsoleCommand)
    case cluster(ClusterCommand)

    /// nil: the command changes nothing.
    public var change: Change? { if case .cluster(let command) = self { command.change } else { nil } }
    /// With `--read-only`, no such command is ever sent.
    public var changesCluster: Bool { change != nil }
}

/// A job that needs no cluster.
public enum ConsoleCommand: Hashable, Sendable {
    /// Leave the screen, run $VISUAL/$EDITOR on a private temporary file with this content, and return. Answer: `.editorClosed`. `fileExtension` helps the
    /// editor colour it (`json`, `txt`). The cursor begins in `line`, counted from 1.
    case openEditor(RequestID, content: [UInt8], fileExtension: String, line: Int = 1)
    /// Remove the files of an `UnfinishedWork`, so that it is not offered again.
    case forgetUnfinished(folder: String)
    /// Put text on the clipboard (OSC 52). Answer: `.finished`.
    case copyToClipboard(RequestID, String)
    /// Write `content` to `path` (`~` expanded); never overwrites. Answer: `.finished`.
    case export(RequestID, path: String, content: [UInt8])
    /// Save the screen as text and ANSI below the state directory. Answer: `.finished`.
    case saveScreen(RequestID)
    /// The theme with this name; the runtime sends `.theme` back.
    case useTheme(String)
    /// Poll all named clusters periodically, or stop that. Answers: `.clusters`.
    case watchClusters(Bool)
    /// Switch the console to this cluster. Answer: `.finished`, before the switch.
    case openCluster(RequestID, name: String, password: Secret?)
    /// Show this moment of the cluster's recording. The session with the cluster continues behind it.
    case openPast(Moment)
    /// The same for a recording in a file.
    case openRecording(path: String, at: Moment)
    /// Show the cluster as it is now again.
    case leavePast
    /// Clear the terminal and draw everything again.
    case redraw
    case ringBell
    case suspend
    /// Stop everything that was started and leave.
    case quit
}

/// Controls for the clock of a replay.
public enum ReplayControl: Hashable, Sendable {
    case play, pause
    /// 0.1 ... 100 times the original speed.
    case speed(Double)
    case seek(Moment)
    /// Pause at the next or the previous moment at which a member reported an event.
    case step(isForward: Bool)
}

/// The result of a command that carries a `RequestID`.
public struct CommandResult: Hashable, Sendable {
    /// A write succeeded (`done`), was refused (`conflict`, `noSpaceForGuard`, `failed`), or is `unknown`.
    public enum Outcome: Hashable, Sendable {
        /// `revision` for writes. `detail` is a short text to show ("saved to ~/x.jsonl", "n1 killed").
        case done(revision: Revision?, detail: String?)
        /// A condition of the write did not hold.
        case conflict
        /// The servers have no space left for a transaction, so that a guard is not possible. A plain deletion may succeed.
        case noSpaceForGuard
        /// Nothing was changed, apart from what the text names.
        case failed(String)
        /// No answer arrived, and the data in the cluster do not show the result. The write may have been carried out.
        case unknown(String)
    }

    public var request: RequestID
    public var outcome: Outcome
    public var durationMicroseconds: Int
    /// The answer to `WriteCommand.readText`.
    public var keyText: KeyText?
    /// The answer to `WriteCommand.plan`. After a failed write: the same in smaller transactions, which the server may accept.
    public var changeSet: ChangeSet?
    /// The keys that a write or a revocation has changed, whatever its outcome is.
    public var written: WrittenKeys?

    public init(request: RequestID, outcome: Outcome, durationMicroseconds: Int = 0) {
        self.request = request
        self.outcome = outcome
        self.durationMicroseconds = durationMicroseconds
    }
}

/// An update of a watch.
public enum WatchUpdate: Hashable, Sendable {
    /// In revision order, as received; batch them by frame.
    case events([ReceivedEvent])
    /// Created or created again, and following. `revision` is its current position.
    case live(revision: Revision)
    /// The stream broke and resumes after this revision: "lost n3, resuming".
    case resuming(afterRevision: Revision, reason: String)
    /// Resumed on `endpoint` after `milliseconds`. No event was missed.
    case resumed(afterRevision: Revision, endpoint: String, milliseconds: Int64)
    /// The events after revision `after` up to `compactRevision` are compacted and lost. The stream continues with the revisions after them.
    case compacted(compactRevision: Revision, after: Revision = 0)
    /// The watch was interrupted, and has left out these revisions: their replay would hold up the cluster's writes.
    case skipped(ClosedRange<Revision>)
    /// The server has left out events of these revisions, and has not said so.
    case missed(ClosedRange<Revision>)
    /// A progress notification: everything up to this revision has been seen.
    case progress(revision: Revision)
    /// Events arrive about so long after their writes. nil: the watch has caught up.
    case behind(seconds: Int64?)
    /// No key of the target existed at this revision.
    case noKeys(revision: Revision)
    /// The server ended it. It is opened again at `nextTry`, or when the person asks for it.
    case stopped(reason: String, nextTry: Moment)
    /// It ended and is not opened again.
    case failed(String)
}

/// Everything that reaches the UI, except the keyboard.
public indirect enum DataEvent: Sendable {
    case cluster(ClusterState)
    case events([ClusterEvent])
    case workload(WorkloadSample)
    /// Consensus events of the nodes, in order for each node. Events of different nodes may arrive slightly out of order.
    case raft([RaftEvent])
    /// The other lines of the members' logs that may explain an election, on the console's clock.
    case remarks([Remark])
    /// Consensus state of the nodes, after each change and at least once a second. A node's newest state replaces the one before.
    case samples([NodeSample])
    /// The nodes' logs, timers and messages, in order for each node.
    case frames([NodeFrame])
    /// Only from an embedded playground: at its start, and whenever its speed or its messages on the way change.
    case time(ClusterTime)
    /// Figures of nodes that do not push, one sample a scrape.
    case metrics([MetricsSample])
    /// The observer's own calls to the members.
    case timings([MemberTiming])
    /// In the order in which they were due.
    case canary([CanaryWrite])
    case isCanaryOn(Bool)
    /// Whether the sample shop of a playground runs.
    case isShopOpen(Bool)
    /// The writes since the canary started. The newest check replaces the one before.
    case canaryCheck(CanaryCheck)
    /// All active faults, oldest first.
    case faults([ActiveFault])
    case faultSupport(FaultSupport)
    case logs([LogLine])
    case scenarios([ScenarioSummary])
    case scenario(ScenarioProgress)
    /// nil: the lesson or scenario is closed.
    case lesson(LessonPage?)
    case lessons([LessonSummary])
    /// nil: no recording runs.
    case recording(path: String?)
    case replay(ReplayState)
    /// A part of a recording, to be applied at the recorded times.
    case playback(Playback)
    /// Only in recordings of `quarterdeck record`.
    case writes(WriteSample), stalledReads([StalledRead]), measured(Measurements)
    /// Sent when a recording of this cluster was found, and when it has grown.
    case recorded(RecordedPast)
    /// The time before this console was opened, from a recorder. It fills the graphs.
    case recentPast([RecordedEvent])
    case report(Report.Topic, Report)
    /// The accounts that are new or have changed, for recordings.
    case harm([HarmAccount])
    /// A fault that is over as soon as it has begun, and so is never among `faults`.
    case momentaryFault(ActiveFault)
    case names(RequestID, NameResponse)
    case preview(PreviewNews)
    /// `value` and `failure` both nil: the key does not exist (at that revision).
    case value(RequestID, key: Key, value: KeyValue?, failure: String?)
    /// Newest first. `compactRevision`: older versions may have existed, and are compacted.
    case history(RequestID, key: Key, versions: [KeyVersion], isComplete: Bool, compactRevision: Revision?, failure: String?)
    /// Follows `.value` if the user's configuration has a decoder for the key.
    case decoded(DecodedValue)
    case registry(RegistryCount)
    case lease(LeaseState)
    case leases(LeaseNews)
    case accounts(AccountNews)
    case past(PastNews)
    case differences(RequestID, DifferenceNews)
    /// The bookmarks of this cluster, in key order.
    case bookmarks([Key])
    /// The separator that the user chose for this cluster in an earlier session.
    case separator(UInt8)
    case search(RequestID, SearchNews)
    /// In revision order; put `revision` of the newest.
    case changes([KeyChange], revision: Revision)
    /// The state of the stream of `changes`.
    case following(FollowState)
    /// The readable keys, when they turn out to differ from those before.
    case access(KeyAccess)
    /// The stream of changes missed some, or another user has logged in. Listed keys have to be read again.
    case keysStale
    /// The changes arrive seconds after they happened.
    case keysBehind
    /// The store was restored or replaced, and is at this revision. The earlier revisions mean nothing in it.
    case newHistory(reason: String, revision: Revision)
    case watch(WatchID, WatchUpdate)
    case clusters(ClusterNews)
    /// Sent whenever the alerts change.
    case alerts(AlertNews)
    case members(MemberNews)
    case clients(ClientNews)
    /// A write got no answer in time, and may still be carried out. `.finished` follows when the cluster shows the result.
    case unanswered(RequestID, reason: String)
    /// A write of several transactions has changed so many keys.
    case progress(RequestID, keyCount: Int)
    case finished(CommandResult)
    /// `content` nil: the editor failed or was closed without saving. `message` then has the reason.
    case editorClosed(RequestID, content: [UInt8]?, message: String?)
    /// One short line for the person ("clipboard: over 74 KB, not copied").
    case notice(String, isBad: Bool)
}
