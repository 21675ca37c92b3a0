"""Machines that an operator reaches through ssh: each has a real sshd, and kubelet's log files or a real journal."""
