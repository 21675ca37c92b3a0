import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The actions that several screens of this module offer.
extension Screen {
    static func undoAction(_ verb: some ActionVerb, alias: String? = nil, in context: Context, rank: Int, menu: Int)
        -> CatalogueEntry
    {
        action(
            verb, "undo", alias: alias, "Undo", "Revert the last change that you made in this console.",
            phrases: "undo change, undo edit, undo delete, revert, oops", keys: ["U"], in: context, hint: "undo",
            rank: rank, menu: menu, changes: .cluster, obstacle: \.undoObstacle)
    }

    static func redoAction(_ verb: some ActionVerb, alias: String? = nil, in context: Context, menu: Int)
        -> CatalogueEntry
    {
        action(
            verb, "redo", alias: alias, "Redo", "Repeat the change that you undid last, after a review.", keys: ["O"],
            in: context, menu: menu, changes: .cluster, obstacle: \.redoObstacle)
    }

    package static func copyCommandAction(
        _ verb: some ActionVerb, alias: String? = nil, in context: Context, hint: String? = nil, rank: Int, menu: Int,
        obstacle: @escaping Check
    ) -> CatalogueEntry {
        action(
            verb, "copy-key", alias: alias, "Copy etcdctl line",
            "Copy the etcdctl command for the selected row to the clipboard.",
            phrases: "copy command, show etcdctl command, copy as etcdctl", keys: ["y"], in: context, hint: hint,
            rank: rank, menu: menu, group: .save, obstacle: obstacle)
    }
}

extension CatalogueEntry {
    static func uncover(in context: Context, menu: Int) -> CatalogueEntry {
        Model.action(
            ReadingVerb.uncover, "uncover", "Reveal secrets", "Show or hide the passwords and tokens in values.",
            keys: [ReadingVerb.uncoverKey], in: context, menu: menu,
            states: .toggle(
                \.console.showsSecrets, "secrets are", on: ("shown", "unmask, show passwords, show secrets"),
                off: ("covered", "mask, hide secrets, hide passwords, cover secrets")))
    }
}
