extension ActionText {
    /// The actions of Keys, the editor, Watch, Leases, Access and Kubernetes.
    static let keys: [ActionText] = [
        ActionText(
            "edit-key", "Edit value", "Edit the selected key's value. Ctrl+S writes it.",
            "edit key, change value, update key, set value, overwrite"),
        ActionText(
            "add-key", "Add key", "Create a key, and type its value.",
            "put, put key, write key, insert key, store value, add directory, mkdir"),
        ActionText(
            "delete", "Delete key", "Delete the selected key, directory or marked keys, after a review.",
            "del, delete prefix, delete directory, delete range, delete recursive"),
        ActionText(
            "history", "Key history", "List the earlier versions of the selected key.",
            "versions, older key versions, old values, previous value, key revisions, show history, blame"),
        ActionText(
            "watch-key watch-lease-key", "Watch key", "Stream the changes of the selected key or directory.",
            "follow key, monitor key, tail key"),
        ActionText(
            "undo undo-lease undo-access", "Undo", "Revert the last change that you made in this console.",
            "undo change, undo edit, undo delete, revert, oops"),
        ActionText(
            "rename-key", "Rename key", "Move the selected key, directory or marked keys to another name.",
            "move key, mv, rename prefix, move directory"),
        ActionText(
            "lease-of-key", "Set TTL", "Give the selected keys a lease, so that they expire, or remove it.",
            "ttl, expire key, key expiry, key lease, remove ttl, time to live"),
        ActionText(
            "copy-part", "Copy to clipboard", "Copy the key's name, value or JSON path to the clipboard.",
            "copy value, copy key name, yank, yank value, copy path, copy"),
        ActionText(
            "export-keys", "Export keys", "Save the selected or marked keys to a file.",
            "export, dump, dump keys, save keys to file, export json, export yaml, download keys"),
        ActionText(
            "import-keys", "Import keys", "Write the keys of a file into the cluster, after a review.",
            "import, load keys from file, load file, import json, import yaml, upload, seed, bulk load"),
        ActionText(
            "open-key", "Open", "Expand the selected directory, or scroll through the value.",
            "expand directory, show value, describe key, read value, inspect key"),
        ActionText(
            "duplicate", "Duplicate key", "Copy the selected key or directory to another name.",
            "clone key, cp, copy key, copy directory, copy prefix"),
        ActionText(
            "deleted-keys", "Show deleted keys", "List recently deleted keys. B restores the selected one.",
            "undelete, recover deleted key, restore deleted key, trash, tombstones"),
        ActionText(
            "go-back", "Browse the past", "Show all keys as they were at an earlier revision or time.",
            "time travel, old revision, go to revision, keys at revision, point in time, rewind"),
        ActionText(
            "bring-back", "Restore keys", "Write the selected keys back from the past or from a comparison.",
            "bring back, roll back keys, roll back directory"),
        ActionText(
            "restore-version", "Restore version", "Write the selected old value as the key's newest version.",
            "roll back, roll back value, revert key, restore previous value, restore old version"),
        ActionText(
            "compare-keys", "Compare keys", "Compare with another directory, revision, snapshot or cluster.",
            "diff, diff directories, diff prefixes, compare clusters, compare snapshot"),
        ActionText(
            "side-by-side", "Diff values", "Compare the key with its previous version, or two marked keys.",
            "diff versions, diff revisions, side by side, diff key"),
        ActionText(
            "edit-in-editor editor-external", "Edit in $EDITOR", "Edit the value in your own editor.",
            "external editor, vim, nano, open in editor, edit in vim"),
        ActionText(
            "mark", "Mark", "Mark the selected row, to act on several keys at once.",
            "select key, select multiple keys, multi select"),
        ActionText("mark-all", "Mark all", "Mark all search results, or all differences.", "select all"),
        ActionText("clear-marks", "Clear marks", "Unmark all keys.", "deselect, unmark, clear selection"),
        ActionText(
            "size-order", "Largest keys", "List the largest keys of the selected directory.",
            "size, sort by size, biggest values, big keys, du, what uses space"),
        ActionText(
            "value-mode", "Value format", "Show the value as JSON, text, hex or decoded base64.",
            "hex, decode base64, raw value, pretty print, binary, show as json, show yaml"),
        ActionText(
            "uncover", "Reveal secrets", "Show or hide the passwords and tokens in values.",
            "unmask, mask, show passwords, hide secrets, show secrets"),
        ActionText(
            "flat-list", "Tree or flat list", "Switch between the tree and a list of full key names.",
            "flat view, tree view, toggle tree"),
        ActionText(
            "bookmarks", "Bookmarks", "Save keys and directories, and return to them.",
            "favourites, favorites, bookmark key, pin key"),
        ActionText(
            "edit-together", "Bulk edit", "Edit the directory or the marked keys as one text.",
            "edit multiple keys, edit many keys, batch edit, search and replace"),
        ActionText(
            "set-value", "Set marked values", "Give all marked keys, or a column of the table, one value.",
            "set column, bulk set"),
        ActionText("redo redo-lease", "Redo", "Repeat the change that you undid last, after a review."),
        ActionText(
            "copy-key copy-lease copy-access copy-etcdctl", "Copy etcdctl line",
            "Copy the etcdctl command for the selected row to the clipboard.",
            "copy command, show etcdctl command, copy as etcdctl"),
        ActionText(
            "who-may", "Key permissions", "Show which users may read and write the selected key.",
            "who can read key, who can write key, who has access"),
        ActionText("older-keys", "Older revision", "Step back to an older revision of all keys."),
        ActionText("newer-keys", "Newer revision", "Step forward to a newer revision of all keys."),
        ActionText(
            "next-separator", "Change separator",
            "Split key names into directories at the next of \"/\", \":\" and \".\".", "delimiter"),
        ActionText(
            "read-old", "Serializable read", "Read from one member while there is no leader. Data may be stale.",
            "stale read, read without quorum, consistency"),
        ActionText("mark-down", "Mark downwards", "Mark this row and the one below."),
        ActionText("mark-up", "Mark upwards", "Mark this row and the one above."),
        ActionText("fold", "Fold block", "Fold or unfold a block of JSON or YAML.", "collapse, unfold"),
        ActionText(
            "fold-all", "Fold all blocks", "Fold or unfold all blocks of the value.", "collapse all, expand all"),
        ActionText(
            "open-all", "Open or close all", "Open all directories of the tree, or close them if all are open.",
            "toggle directories, unfold tree, fold tree"),
        ActionText("next-match", "Next match", "Go to the next search match, or to a table's next unusual value."),
        ActionText("previous-match", "Previous match", "Go to the previous search match or unusual value."),
        ActionText("show-version", "Show version", "Show the value of the selected version."),
        ActionText("editor-save", "Save value", "Write the value to the cluster.", "write, w"),
        ActionText("editor-cancel", "Cancel edit", "Leave the editor without writing.", "discard, quit, q"),
        ActionText("editor-undo", "Undo typing", "Undo the last change to the text."),
        ActionText("editor-redo", "Redo typing", "Repeat the change to the text that you undid."),
        ActionText("editor-find", "Find in text", "Search the text in the editor."),
        ActionText("editor-format", "Format JSON", "Indent the JSON in the editor.", "pretty print"),
        ActionText("editor-clear", "Clear value", "Clear the value in this line, or the whole of a plain text."),
        ActionText("editor-clear-all", "Clear all text", "Empty the editor."),
        ActionText("editor-path", "Copy JSON path", "Copy the JSON path at the cursor to the clipboard."),
        ActionText("editor-keep-mine", "Keep my lines", "Resolve this conflict with your lines."),
        ActionText(
            "editor-keep-theirs", "Keep their lines",
            "Resolve this conflict with the lines that another client wrote."),
        ActionText(
            "add-watch", "Add watch", "Start a watch on a key, a prefix or a filter.",
            "watch prefix, watch directory, subscribe, start watch"),
        ActionText(
            "freeze", "Freeze stream", "Stop the list of events from scrolling, or follow it again.",
            "pause stream, pause watch, resume stream, autoscroll"),
        ActionText("open-event-key", "Open event", "Go to this event's key. On a group, list its events."),
        ActionText("follow-watch", "Open watch", "Show the events of the selected watch."),
        ActionText("open-family", "List events", "List the events of the selected group of keys."),
        ActionText("event-difference", "Diff event", "Scroll through the difference that the selected event made."),
        ActionText(
            "revert-change", "Revert event", "Restore the value from before the selected event, after a review.",
            "revert change"),
        ActionText(
            "close-watch", "Close watch", "End the selected watch.", "stop watch, cancel watch, unwatch, delete watch"),
        ActionText(
            "save-stream", "Export events", "Save the watch's events to a JSON Lines file.", "save events, export watch"
        ),
        ActionText(
            "notify", "Notify on match", "Ring the bell or freeze the stream when an event matches the filter.",
            "alert on change, notify on change, bell"),
        ActionText(
            "mute-family", "Mute keys", "Hide or show the events of keys like the selected one.",
            "ignore keys, hide noisy keys"),
        ActionText(
            "pin-field", "Track field", "Show how one field of the value changes over time.", "pin field, plot value"),
        ActionText("plain-stream", "Show every event", "List each event, or group repeated events again.", "ungroup"),
        ActionText(
            "sort-busiest", "Sort busiest keys", "Sort by write rate, bytes, unchanged writes or name.",
            "hot keys, busiest keys, most written keys"),
        ActionText("clear-stream", "Clear events", "Hide the events that have arrived so far.", "clear watch"),
        ActionText("restore-stream", "Show cleared events", "Show the events that you cleared again."),
        ActionText("own-writes", "Show own writes", "Show or hide the writes of this console's canary and workload."),
        ActionText("grant-lease", "Grant lease", "Create a lease with a TTL.", "add lease"),
        ActionText(
            "revoke-lease", "Revoke lease", "End the selected lease now, and delete its keys.",
            "delete lease, expire lease now, cancel lease, release lock"),
        ActionText(
            "renew-lease", "Renew lease", "Reset the selected lease's TTL once.",
            "extend lease, refresh lease, extend ttl"),
        ActionText(
            "keep-renewing", "Keep lease alive", "Start or stop renewing the selected lease while this console runs.",
            "keepalive, lease keepalive, keep alive"),
        ActionText("attach-key", "Attach key to lease", "Make a key expire with the selected lease."),
        ActionText("lease-keys", "Show lease's keys", "List the keys that are attached to the selected lease."),
        ActionText("lease-key", "Open in Keys", "Show the selected key of the lease in Keys."),
        ActionText("sort-leases", "Sort leases", "Sort by time left, time since the last renewal, or number of keys."),
        ActionText("add-user", "Add user", "Create a user with a password.", "add account"),
        ActionText("add-role", "Add role", "Create a role."),
        ActionText(
            "edit-rights", "Edit permissions", "Change the roles of a user, or a permission of a role.",
            "grant role, grant permission, user grant role, role grant permission, give access, assign role",
            "grant read write access"),
        ActionText(
            "password", "Change password", "Set a new password for the selected user.",
            "passwd, user passwd, reset password, set password"),
        ActionText(
            "authentication", "Enable or disable auth", "Switch authentication on or off, after a confirmation.",
            "auth enable, auth disable, auth on, auth off, enable rbac"),
        ActionText(
            "test-key", "Test access", "Show which users may read and write a key, and through which role.",
            "check permission, can i"),
        ActionText("log-in", "Log in", "Continue as another user.", "login, switch user, sign in, su, authenticate"),
        ActionText("delete-user", "Delete user", "Delete the selected user."),
        ActionText("delete-role", "Delete role", "Delete the selected role. Its users lose it."),
        ActionText(
            "revoke-right", "Revoke permission", "Remove the selected permission from its role, or role from its user.",
            "revoke role, user revoke role, role revoke permission, revoke access, delete permission"),
        ActionText(
            "count-objects", "Count objects", "Start or stop counting the Kubernetes objects by kind.",
            "count kubernetes objects"),
        ActionText("open-object", "Open object", "Expand a kind, or show a namespace or an object in Keys."),
        ActionText("order-kinds", "Sort kinds", "Sort the kinds of objects by size, recent growth or count."),
        ActionText(
            "registry-prefix", "Change registry prefix", "Count the objects below a prefix other than /registry/."),
    ]
}
