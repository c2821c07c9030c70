package human

// Explained appends a reason to a sentence, if there is a reason.
func Explained(sentence, reason string) string {
	if reason == "" {
		return sentence
	}
	return sentence + ": " + reason
}

// Operation names an operation as the subject of a sentence.
func Operation(kind, from, to string) string {
	switch kind {
	case "failover", "switchover":
		if from != "" {
			kind += " from " + from
		}
		return "the " + kind + " to " + to
	case "reset-replication":
		return "the replication reset with " + to + " as the primary"
	case "relocate":
		return "the relocation of " + to
	}
	return "the " + kind + " of " + to
}
