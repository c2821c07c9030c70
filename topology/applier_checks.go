package topology

// ApplierChecks are the options by which a MySQL channel restricts what it applies. The zero value restricts nothing.
type ApplierChecks struct {
	// User and Host are the account of PRIVILEGE_CHECKS_USER.
	User string `json:"user,omitempty"`
	Host string `json:"host,omitempty"`
	// RowFormat is REQUIRE_ROW_FORMAT.
	RowFormat bool `json:"row_format,omitempty"`
	// PrimaryKey is REQUIRE_TABLE_PRIMARY_KEY_CHECK; "" for the default, STREAM.
	PrimaryKey string `json:"primary_key,omitempty"`
}
