package topology

import "github.com/lockstep-ha/lockstep/internal/util/sqlquote"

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

// Account is the PRIVILEGE_CHECKS_USER as it is written in SQL.
func (c ApplierChecks) Account() string {
	return sqlquote.OneLine(c.User) + "@" + sqlquote.OneLine(c.Host)
}
