import QuarterdeckModel
import QuarterdeckScreenKit

extension Model {
    /// The palette's item for the order of all elections, since `r` records.
    package var electionItems: [MenuItem] {
        let name = "reverse-elections"
        let reverse = MenuItem(title: name, detail: "reverse the order of all elections", completion: name) {
            if $0.enter(.elections) { ElectionsScreen.perform(.reverse, in: &$0) }
        }
        return [reverse]
    }
}
