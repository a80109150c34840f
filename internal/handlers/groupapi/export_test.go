package groupapi

const MaxCommitWait = maxCommitWait
