package statetable

// Kept is what a channel keeps at a change of its source, in place of the configured values.
type Kept struct {
	// Account is the user and the password.
	Account bool `json:"account,omitempty"`
	// TLS is whether the channel is encrypted, and its certificates and other options.
	TLS bool `json:"tls,omitempty"`
}
