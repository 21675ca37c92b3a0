// The themes, the scenarios, the lessons and the fields of Kubernetes, compiled in: the program has them wherever it is copied to.
#pragma once

typedef struct {
    /// From the top of the repository: `themes/paper.yaml`. NULL: the end of the list.
    const char *path;
    /// Ends with a zero.
    const unsigned char *text;
} qd_included_file;

/// All of them. Lives as long as the program.
const qd_included_file *qd_included_files(void);
