import QuarterdeckScreenKit
import QuarterdeckWidgets

extension KeysScreen {
    package static let entries: [CatalogueEntry] = [
        action(
            Verb.open, "open-key", "Open", "Expand the selected directory, or scroll through the value.",
            phrases: "expand directory, show value, describe key, read value, inspect key", keys: [KeyPress(.enter)],
            in: .tree, hint: "open", rank: 10, menu: 12),
        action(
            Verb.open, "fold", "Fold block", "Fold or unfold a block of JSON or YAML.", keys: [KeyPress(.enter)],
            in: .value, hint: "fold", rank: 10, menu: 40,
            states: .toggle(
                \.state.value.isBlockFolded, "the block is", on: ("folded", "collapse"), off: ("unfolded", "unfold"))),
        action(
            KeysVerb.foldAll, "fold-all", "Fold all blocks", "Fold or unfold all blocks of the value.", keys: ["z"],
            in: .value, hint: "fold all", rank: 13, menu: 41, obstacle: \.foldObstacle,
            states: .cycle(
                \.state.value.document.foldedBlocks, "the blocks are",
                [
                    (.all, "folded", "fold all blocks, fold all, collapse all"),
                    (.noBlock, "unfolded", "expand all, unfold all"),
                ])),
        action(
            KeysVerb.openAll, "open-all", "Open or close all",
            "Open all directories of the tree, or close them if all are open.", phrases: "toggle directories",
            keys: ["z"], in: .tree, menu: 42, obstacle: { $0.state.isListFlat ? "this list has no directories" : nil },
            states: .cycle(
                \.state.openDirectories, "the directories are",
                [(.all, "open", "open all, unfold tree"), (.onlyTop, "closed", "close all, fold tree")])),
        action(
            KeysVerb.nextMatch, "next-match", "Next match",
            "Go to the next search match, or to a table's next unusual value.", keys: ["n"], in: .value, menu: 43,
            obstacle: \.matchObstacle),
        action(
            KeysVerb.previousMatch, "previous-match", "Previous match",
            "Go to the previous search match or unusual value.", keys: ["N"], in: .value, menu: 44,
            obstacle: \.matchObstacle),
        action(
            KeysVerb.edit, "edit-key", "Edit value", "Edit the selected key's value. Ctrl+S writes it.",
            phrases: "edit key, change value, update key, set value, overwrite", keys: ["e"], in: .keys, hint: "edit",
            rank: 12, menu: 1, group: .change,
            obstacle: { $0.writeObstacle(to: .edit) ?? ($0.missingCell == nil ? $0.state.editObstacle : nil) }),
        externalEditAction(
            KeysVerb.externalEdit, key: "v", in: .keys, rank: 30, menu: 20,
            obstacle: { $0.writeObstacle(to: .externalEdit) ?? $0.state.editObstacle }),
        action(
            KeysVerb.history, "history", "Key history", "List the earlier versions of the selected key.",
            phrases: "versions, older key versions, old values, previous value, key revisions, show history, blame",
            keys: ["t"], in: .keys, hint: "history", rank: 26, menu: 4, obstacle: \.historyObstacle),
        action(
            KeysVerb.watch, "watch-key", "Watch key", "Stream the changes of the selected key or directory.",
            phrases: "follow key, monitor key, tail key", keys: ["w"], in: .keys, hint: "watch", rank: 21, menu: 5,
            obstacle: { $0.obstacle(toSeeing: .watch) ?? $0.rowObstacle }),
        action(
            KeysVerb.valueMode, "value-mode", "Value format", "Show the value as JSON, text, hex or decoded base64.",
            keys: ["m"], in: .keys, hint: "mode", rank: 40, menu: 25,
            obstacle: { $0.state.value.current == nil ? "no value to show" : nil },
            states: .cycle(
                \.state.value.mode, "the value is shown as",
                [
                    (.hex, "hex", "hex, binary"), (.base64, "decoded base64", "decode base64"),
                    (.text, "text", "raw value"), (.json, "JSON", "pretty print, show as json"),
                    (.yaml, "YAML", "show yaml"),
                ])),
        .uncover(in: .keys, menu: 26),
        action(
            ReadingVerb.orderBySize, "size-order", "Largest keys", "List the largest keys of the selected directory.",
            phrases: "size, sort by size, biggest values, big keys, du, what uses space", keys: ["f"], in: .keys,
            menu: 24),
        action(
            KeysVerb.flatList, "flat-list", "Tree or flat list",
            "Switch between the tree and a list of full key names.", phrases: "toggle tree", keys: ["s"], in: .keys,
            hint: "tree/flat", shortHint: "tree", rank: 41, menu: 27,
            states: .toggle(
                \.state.isListFlat, "the list is", on: ("flat", "flat view, flat list"), off: ("a tree", "tree view"),
                isTitleNeutral: true)),
        action(
            KeysVerb.separator, "next-separator", "Change separator",
            "Split key names into directories at the next of \"/\", \":\" and \".\".", phrases: "delimiter",
            keys: [";"], in: .keys, menu: 36),
        copyCommandAction(
            KeysVerb.copy, in: .keys, hint: "copy", rank: 42, menu: 32,
            obstacle: { $0.rowObstacle != nil ? "select a key" : nil }),
        action(
            KeysVerb.export, "export-keys", "Export keys",
            "Save keys, one value, or a comparison's diff to a file.", keys: ["x"], in: .keys, hint: "export",
            menu: 10, group: .save,
            obstacle: { $0.lossObstacle(to: .export) ?? $0.deletedKeysObstacle ?? $0.exportObstacle },
            states: .toggle(
                \.isExporting, "an export is",
                on: (
                    "running",
                    "export, dump, dump keys, save keys to file, export json, export yaml, download keys, "
                        + "save value to file, save diff"
                ),
                off: ("not running", "stop export, cancel export"))),
        action(
            KeysVerb.load, "import-keys", "Import keys",
            "Write the keys of a file, or a file as one value, after a review.",
            phrases: "import, load keys from file, load file, import json, import yaml, upload, seed, bulk load",
            "load value from file",
            keys: ["I"], in: .keys, rank: 46, menu: 11, changes: .cluster, obstacle: \.pastObstacle),
        action(
            KeysVerb.copyPart, "copy-part", "Copy to clipboard",
            "Copy the key's name, value or JSON path to the clipboard.",
            phrases: "copy value, copy key name, yank, yank value, copy path, copy", keys: ["c"], in: .keys, menu: 9,
            group: .save,
            obstacle: { $0.state.marks.isEmpty && $0.rowObstacle != nil ? "select a key" : nil }),
        action(
            KeysVerb.rights, "who-may", "Key permissions", "Show which users may read and write the selected key.",
            phrases: "who can read key, who can write key, who has access", keys: ["p"], in: .keys, menu: 33,
            obstacle: { $0.obstacle(toSeeing: .access) ?? $0.rowObstacle }),
        action(
            KeysVerb.oldReads, "read-old", "Serializable read",
            "Read from one member while there is no leader. Data may be stale.", keys: ["o"], in: .keys, menu: 37,
            obstacle: { $0.hasLeader && !$0.state.isOld ? "not needed: the cluster has a leader" : nil },
            states: .toggle(
                \.state.isOld, "reads are", on: ("serializable", "stale read, read without quorum, consistency"),
                off: ("linearizable", "linearizable read"))),
        action(
            KeysVerb.mark, "mark", "Mark", "Mark the selected row, to act on several keys at once.", keys: [" "],
            in: .tree, hint: "mark", rank: 44, menu: 21, group: .mark, obstacle: \.rowObstacle,
            states: .toggle(
                { screen in screen.state.selectedRow.map(screen.state.hasMark) ?? false }, "the row is",
                on: ("marked", "select key, select multiple keys, multi select"), off: ("not marked", "unmark row"))),
        action(
            KeysVerb.markAll, "mark-all", "Mark all", "Mark all search results, or all differences.",
            phrases: "select all", keys: ["a"], in: .tree, hint: "mark all", menu: 22, group: .mark,
            obstacle: \.markAllObstacle),
        action(
            KeysVerb.clearMarks, "clear-marks", "Clear marks", "Unmark all keys.",
            phrases: "deselect, unmark, clear selection", keys: ["*"], in: .tree, menu: 23, group: .mark),
        action(
            KeysVerb.past, "go-back", "Browse the past", "Show all keys as they were at an earlier revision or time.",
            phrases: "time travel, old revision, go to revision, keys at revision, point in time, rewind", keys: ["b"],
            in: .keys, hint: "past", rank: 27, menu: 15, obstacle: \.deletedListObstacle),
        action(
            KeysVerb.deleted, "deleted-keys", "Show deleted keys",
            "List recently deleted keys. B restores the selected one.",
            phrases: "undelete, recover deleted key, restore deleted key, trash, tombstones", keys: ["i"], in: .keys,
            menu: 14, obstacle: \.deletionsObstacle),
        action(
            KeysVerb.older, "older-keys", "Older revision", "Step back to an older revision of all keys.", keys: ["["],
            in: .keys, menu: 34, obstacle: { $0.state.listsDeleted ? $0.olderDeletionsObstacle : $0.revisionObstacle }),
        action(
            KeysVerb.newer, "newer-keys", "Newer revision", "Step forward to a newer revision of all keys.",
            keys: ["]"], in: .keys, menu: 35, obstacle: { $0.deletedListObstacle ?? $0.revisionObstacle }),
        action(
            KeysVerb.compare, "compare-keys", "Compare keys",
            "Compare with another directory, revision, snapshot or cluster.",
            phrases: "diff, diff directories, diff prefixes, compare clusters, compare snapshot", keys: ["="],
            in: .keys, hint: "compare", rank: 28, menu: 18),
        action(
            KeysVerb.beside, "side-by-side", "Diff values",
            "Compare the key with its previous version, or two marked keys.",
            phrases: "diff versions, diff revisions, side by side, diff key", keys: ["d"], in: .keys, hint: "diff",
            rank: 29, menu: 19, obstacle: \.sideBySideObstacle),
        action(
            KeysVerb.bookmarks, "bookmarks", "Bookmarks", "Save keys and directories, and return to them.",
            phrases: "favourites, favorites, bookmark key, pin key", keys: ["'"], in: .keys, menu: 28),
        action(
            KeysVerb.together, "edit-together", "Bulk edit", "Edit the directory or the marked keys as one text.",
            phrases: "edit multiple keys, edit many keys, batch edit, search and replace", keys: ["E"], in: .keys,
            rank: 46, menu: 29, changes: .cluster,
            obstacle: { $0.writeObstacle(to: .together) ?? ($0.state.edited == nil ? $0.state.selectionObstacle : nil) }
        ),
        action(
            KeysVerb.setValue, "set-value", "Set marked values",
            "Give all marked keys, or a column of the table, one value.", phrases: "set column, bulk set", keys: ["S"],
            in: .keys, hint: "set", rank: 46, menu: 30, changes: .cluster,
            obstacle: { $0.writeObstacle(to: .setValue) ?? $0.setValueObstacle }),
        action(
            KeysVerb.bringBack, "bring-back", "Restore keys",
            "Write the selected keys back from the past or from a comparison.",
            phrases: "bring back, roll back keys, roll back directory", keys: ["B"], in: .keys, rank: 46, menu: 16,
            changes: .cluster, obstacle: { $0.lossObstacle(to: .bringBack) ?? $0.restoreKeysObstacle }),
        action(
            KeysVerb.add, "add-key", "Add key", "Create a key, and type its value.",
            phrases: "put, put key, write key, insert key, store value, add directory, mkdir", keys: ["A"], in: .keys,
            hint: "add", rank: 15, menu: 2, changes: .cluster, obstacle: \.pastObstacle),
        action(
            KeysVerb.delete, "delete", "Delete key",
            "Delete the selected key, directory or marked keys, after a review.",
            phrases: "del, delete prefix, delete directory, delete range, delete recursive",
            keys: ["D", KeyPress(.delete)], in: .keys, hint: "delete", rank: 16, menu: 3, changes: .cluster,
            obstacle: { $0.writeObstacle(to: .delete) ?? $0.state.selectionObstacle }),
        renameAction(in: .tree),
        action(
            KeysVerb.duplicate, "duplicate", "Duplicate key", "Copy the selected key or directory to another name.",
            phrases: "clone key, cp, copy key, copy directory, copy prefix", keys: ["C"], in: .tree, rank: 47, menu: 13,
            changes: .cluster, obstacle: { $0.writeObstacle(to: .duplicate) ?? $0.duplicateObstacle }),
        renameAction(in: .value),
        action(
            KeysVerb.restoreVersion, "restore-version", "Restore version",
            "Write the selected old value as the key's newest version.",
            phrases: "roll back, roll back value, revert key, restore previous value, restore old version", keys: ["R"],
            in: .history, hint: "restore", rank: 20, menu: 17, changes: .selection,
            obstacle: { $0.writeObstacle(to: .restoreVersion) ?? $0.restoreVersionObstacle }),
        action(
            Verb.open, "show-version", "Show version", "Show the value of the selected version.",
            keys: [KeyPress(.enter)], in: .history, hint: "show", rank: 10, menu: 45),
        action(
            KeysVerb.lease, "lease-of-key", "Set TTL",
            "Give the selected keys a lease, so that they expire, or remove it.",
            phrases: "ttl, expire key, key expiry, key lease, remove ttl, time to live", keys: ["L"], in: .keys,
            hint: "TTL", rank: 45, menu: 8, changes: .cluster,
            obstacle: { $0.writeObstacle(to: .lease) ?? $0.leaseObstacle }),
        undoAction(KeysVerb.undo, in: .keys, rank: 18, menu: 6),
        redoAction(KeysVerb.redo, in: .keys, menu: 31),
        action(
            EditorVerb.save, "editor-save", "Save value", "Write the value to the cluster.", phrases: "write, w",
            // Zellij and flow control take ^S.
            keys: [.control("s"), KeyPress(.function(9))], in: .editor, hint: "save", rank: 1, menu: 46,
            changes: .cluster,
            obstacle: { $0.state.editor?.saveObstacle }),
        externalEditAction(
            EditorVerb.external, alias: "editor-external", key: .control("o"), in: .editor, rank: 6, menu: 20),
        action(
            EditorVerb.clearValue, "editor-clear", "Clear value",
            "Clear the value in this line. A second press clears all text.", keys: [.control("x")], in: .editor,
            hint: "clear", rank: 3, menu: 52),
        // Most terminals send ^/ as ^_.
        action(
            EditorVerb.find, "editor-find", "Find in text", "Search the text in the editor.",
            keys: [.control("/"), .control("_"), KeyPress(.function(4))], in: .editor, hint: "find", rank: 4, menu: 50),
        action(
            EditorVerb.undo, "editor-undo", "Undo typing", "Undo the last change to the text.", keys: [.control("u")],
            in: .editor, hint: "undo", rank: 5, menu: 48),
        action(
            EditorVerb.redo, "editor-redo", "Redo typing", "Repeat the change to the text that you undid.",
            keys: [.control("r")], in: .editor, hint: "redo", rank: 8, menu: 49),
        action(
            EditorVerb.format, "editor-format", "Format JSON", "Indent the JSON in the editor.",
            phrases: "pretty print", keys: [KeyPress(.function(2))], in: .editor, hint: "format", rank: 9, menu: 51,
            obstacle: { $0.state.editor?.jsonObstacle }),
        action(
            EditorVerb.keepMine, "editor-keep-mine", "Keep my lines", "Resolve this conflict with your lines.",
            keys: [.control("y")], in: .editor, menu: 54),
        action(
            EditorVerb.keepTheirs, "editor-keep-theirs", "Keep their lines",
            "Resolve this conflict with the lines that another client wrote.", keys: [.control("t")], in: .editor,
            menu: 55),
        action(
            EditorVerb.cancel, "editor-cancel", "Cancel edit", "Leave the editor without writing.",
            phrases: "discard, quit, q", keys: [KeyPress(.escape)], in: .editor, hint: "cancel", rank: 2, menu: 47),
    ]

    private static func renameAction(in context: Context) -> CatalogueEntry {
        action(
            KeysVerb.rename, "rename-key", "Rename key",
            "Move the selected key, directory or marked keys to another name.",
            phrases: "move key, mv, rename prefix, move directory", keys: ["R"], in: context, hint: "rename", rank: 19,
            menu: 7, changes: .cluster, obstacle: { $0.writeObstacle(to: .rename) ?? $0.state.selectionObstacle })
    }

    private static func externalEditAction(
        _ verb: some ActionVerb, alias: String? = nil, key: KeyPress, in context: Context, rank: Int, menu: Int,
        obstacle: @escaping Check = { _ in nil }
    ) -> CatalogueEntry {
        action(
            verb, "edit-in-editor", alias: alias, "Edit in $EDITOR", "Edit the value in your own editor.",
            phrases: "external editor, vim, nano, open in editor, edit in vim", keys: [key], in: context,
            hint: "$EDITOR", rank: rank, menu: menu, group: .change, obstacle: obstacle)
    }
}
