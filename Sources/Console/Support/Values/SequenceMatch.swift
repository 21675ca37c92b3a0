/// The common parts of two sequences.
package enum SequenceMatch {
    /// Sequences that differ in more places are taken as replaced between their equal heads and tails: time and memory grow with the
    /// number of differences times the length, and with its square.
    static let differenceLimit = 500

    /// Pairs of equal elements, ascending, as many as there can be. (Myers, An O(ND) difference algorithm, 1986)
    /// - Parameter tableLimit: up to this length a table is used, which finds the longest common part whatever was changed.
    package static func matches<Element: Hashable>(
        _ old: [Element], _ new: [Element], tableLimit: Int = 0
    ) -> [(old: Int, new: Int)] {
        var head = 0
        while head < old.count, head < new.count, old[head] == new[head] { head += 1 }
        var tail = 0
        while tail < old.count - head, tail < new.count - head, old[old.count - 1 - tail] == new[new.count - 1 - tail] { tail += 1 }
        var result = (0..<head).map { (old: $0, new: $0) }
        // Numbers compare faster than what they stand for.
        var numbers: [Element: Int] = [:]
        func numbered(_ elements: ArraySlice<Element>) -> [Int] {
            elements.map { element in
                if let known = numbers[element] { return known }
                numbers[element] = numbers.count
                return numbers.count - 1
            }
        }
        let a = numbered(old[head..<old.count - tail]), b = numbered(new[head..<new.count - tail])
        for match in max(a.count, b.count) <= tableLimit ? table(a, b) : middle(a, b) { result.append((old: head + match.old, new: head + match.new)) }
        for k in 0..<tail { result.append((old: old.count - tail + k, new: new.count - tail + k)) }
        return result
    }

    /// The parts between the matches: `old` was replaced by `new`.
    package static func differences<Element: Hashable>(
        _ old: [Element], _ new: [Element]
    ) -> [(old: Range<Int>, new: Range<Int>)] {
        var result: [(old: Range<Int>, new: Range<Int>)] = []
        var next = (old: 0, new: 0)
        for match in matches(old, new, tableLimit: 2_000) + [(old: old.count, new: new.count)] {
            if match != next { result.append((next.old..<match.old, next.new..<match.new)) }
            next = (match.old + 1, match.new + 1)
        }
        return result
    }

    /// Its time and memory are quadratic.
    private static func table(_ a: [Int], _ b: [Int]) -> [(old: Int, new: Int)] {
        let width = b.count + 1
        // The length of the longest common part of what follows two places.
        var lengths = [Int32](repeating: 0, count: (a.count + 1) * width)
        for i in a.indices.reversed() {
            for j in b.indices.reversed() {
                lengths[i * width + j] = a[i] == b[j] ? lengths[(i + 1) * width + j + 1] + 1 : max(lengths[(i + 1) * width + j], lengths[i * width + j + 1])
            }
        }
        var result: [(old: Int, new: Int)] = []
        var i = 0, j = 0
        while i < a.count, j < b.count {
            if a[i] == b[j] {
                result.append((old: i, new: j))
                i += 1
                j += 1
            } else if lengths[(i + 1) * width + j] >= lengths[i * width + j + 1] {
                i += 1
            } else {
                j += 1
            }
        }
        return result
    }

    private static func middle(_ a: [Int], _ b: [Int]) -> [(old: Int, new: Int)] {
        guard !a.isEmpty, !b.isEmpty else { return [] }
        let limit = min(differenceLimit, a.count + b.count)
        // furthest[k + limit + 1]: how far into `a` a path on diagonal k (x - y) has come. `past[d]` is the part that round d may use.
        var furthest = [Int](repeating: 0, count: 2 * limit + 3)
        var past: [ArraySlice<Int>] = []
        for d in 0...limit {
            past.append(ArraySlice(Array(furthest[limit + 1 - d...limit + 1 + d])))
            for k in stride(from: -d, through: d, by: 2) {
                let isDown = k == -d || k != d && furthest[limit + k] < furthest[limit + k + 2]
                var x = isDown ? furthest[limit + k + 2] : furthest[limit + k] + 1
                while x < a.count, x - k >= 0, x - k < b.count, a[x] == b[x - k] { x += 1 }
                furthest[limit + k + 1] = x
                if x >= a.count, x - k >= b.count { return path(past, a.count, b.count) }
            }
        }
        return []
    }

    /// Back from the end, round by round; equal elements are the diagonal steps.
    private static func path(_ past: [ArraySlice<Int>], _ endX: Int, _ endY: Int) -> [(old: Int, new: Int)] {
        var result: [(old: Int, new: Int)] = []
        var x = endX, y = endY
        for d in stride(from: past.count - 1, through: 0, by: -1) {
            let row = past[d]
            func reached(_ k: Int) -> Int { abs(k) <= d ? row[row.startIndex + k + d] : 0 }
            let k = x - y
            let isDown = k == -d || k != d && reached(k - 1) < reached(k + 1)
            let before = isDown ? k + 1 : k - 1
            let startX = d == 0 ? 0 : reached(before)
            let startY = d == 0 ? 0 : startX - before
            while x > startX, y > startY {
                x -= 1
                y -= 1
                result.append((old: x, new: y))
            }
            (x, y) = (startX, startY)
        }
        return result.reversed()
    }
}
