import Base
import Testing

@testable import Server

@Suite struct ProcessNameTests {
    @Test(
        arguments: [
            (["/usr/bin/etcdctl", "get", "a"], "etcdctl", "etcdctl"),
            (["./bin/orders-api"], "orders-api", "orders-api"),
            (["/opt/My App/server", "-v"], "server", "server"),
            (["worker --password=X --db x"], "worker --passwo", "worker"),
            (["/usr/bin/worker --config /etc/prod.yaml"], "worker", "worker"),
            (["puma 6.4.2 (tcp://0.0.0.0:3000) [shop]"], "ruby", "puma"),
            (["nginx: worker process"], "nginx", "nginx"),
            (["[celeryd: celery@host:MainProcess]"], "[celeryd: celer", "celeryd"),
            (["python3", "tool", "-m", "X"], "python3", "python3"),
            (["/usr/bin/python3", "/usr/bin/tool", "x.py"], "tool", "tool"),
            (["python3", "/home/a/venv/bin/pytest", "test_app.py"], "python3", "pytest"),
            (["/usr/bin/python3", "/usr/bin/pytest", "test_app.py"], "pytest", "pytest"),
            (["python3", "-m", "pytest", "test_app.py"], "python3", "pytest"),
            (["python3", "-I", "-W", "ignore", "src/app.py", "-m", "X"], "python3", "app.py"),
            (["python3.12", "-u", "-m", "orders.api"], "python3.12", "orders.api"),
            (["python3", "-c", "import a", "b.py"], "python3", "python3"),
            (["node /srv/main.js --token X"], "node /srv/main.", "main.js"),
            (["node", "-r", "./trace.js", "main.js"], "node", "main.js"),
            (["deno", "run", "-A", "main.ts"], "deno", "main.ts"),
            (["java", "-cp", "lib.jar", "-Xmx1g", "-jar", "shop.jar"], "java", "shop.jar"),
            ([], "kworker", "kworker"),
        ] as [([String], String, String)])
    func aProgramHasTheNameThatItsUserKnows(words: [String], command: String, name: String) {
        #expect(ProcessName.of(words, command: command) == name)
    }

    @Test func noArgumentBecomesTheName() {
        var dice = SeededGenerator(seed: 1)
        let programs = [
            "worker", "/usr/bin/worker", "w:", "python3 tool", "python3 -u a.py", "python3 -m a", "node a", "ruby -e 1",
            "java Main", "php -r 1", "/usr/bin/perl /bin/tool",
        ]
        let arguments = [
            "Qsec", "-m Qsec", "--key=Qsec", "-p a/Qsec", "Qsec.py", "--db https://a:Qsec@b/Qsec", "-jar Qsec.jar",
            "-v",
        ]
        for _ in 0..<2_000 {
            let own = (0...Int.random(in: 0..<3, using: &dice)).compactMap { _ in arguments.randomElement(using: &dice)
            }
            let line = ([programs[Int.random(in: programs.indices, using: &dice)]] + own).joined(separator: " ")
            let words = line.split(separator: " ").map(String.init)
            let file = String(words[0].split(separator: "/").last ?? "")
            // A title replaces the arguments, and may also replace the kernel's name.
            for (words, command) in [(words, file), ([line], file), ([line], String(line.prefix(15)))] {
                let name = ProcessName.of(words, command: command)
                #expect(!name.isEmpty && !name.contains("Q"), "\(words) has the name \(name)")
            }
        }
    }
}
