import Foundation
import Testing

@testable import QuarterdeckTunnels

/// The scripts that read a static pod's log, on kubelet's files.
@Suite struct MemberLogTests {
    private func lines(of script: (String) -> String) throws -> [String] {
        let pods = NSTemporaryDirectory() + "pods-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: pods) }
        let files = """
            d=\(pods)/kube-system_etcd-cp1_x/etcd; mkdir -p $d; cd $d
            echo packed | gzip > 0.log.20270101-010000.gz; echo rotated > 0.log.20270102-010000
            echo previous > 0.log; echo current > 1.log
            i=0; for f in 0.log.20270101* 0.log.20270102* 0.log 1.log; do i=$((i+1)); touch -d "2027-01-0$i" $f; done
            """
        _ = try TunnelProcess.run(["sh", "-c", files], seconds: 60)
        let output = try TunnelProcess.run(["sh", "-c", script(pods)], seconds: 60).output
        return String(decoding: output, as: UTF8.self).split(separator: "\n").map(String.init)
    }

    @Test func thePastHasTheRotatedFiles() throws {
        #expect(
            try lines { MemberLog.script(follows: false, pods: $0) } == ["packed", "rotated", "previous", "current"])
    }

    /// A new container's file ends the script.
    @Test func followingPrintsNoLineTwice() throws {
        let printed = try lines { pods in
            let next = "\(pods)/kube-system_etcd-cp1_x/etcd/2.log"
            let reader =
                #"while read -r line; do echo $line; [ $line != current ] || touch -d 2027-01-09 \#(next); done"#
            return "(\(MemberLog.script(follows: true, pods: pods))) | \(reader)"
        }
        #expect(printed == ["previous", "current"])
    }
}
